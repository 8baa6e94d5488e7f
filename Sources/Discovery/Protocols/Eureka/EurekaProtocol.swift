package import DiscoveryCore
internal import DiscoveryHTTP
package import DiscoveryPlatform
package import DiscoveryProtocolKit
internal import DiscoveryWire

/// Eureka's REST API, in the node's env. An app's name is its appid in capitals.
package struct EurekaProtocol: RegistryProtocol {
    private let settings: ProtocolSwitch

    package var listen: ServerAddress? { settings.listen }

    package init(reading settings: inout some SettingsReader) {
        self.settings = ProtocolSwitch("eureka", reading: &settings)
    }

    /// Clients find an app by its VIP, in any case.
    package static func aliases(in metadata: [InstanceContent.Entry], of app: AppKey) -> [String] {
        let entries = metadata.filter { $0.key.elementsEqual(EurekaRecord.key.utf8) }
        let content = InstanceContent(region: [], version: [], addrs: [], metadata: entries)
        let texts = content?.decoded(EurekaRecord.self, for: EurekaRecord.key)?.texts ?? [:]
        let own = String(decoding: app.packed[app.appid.range], as: UTF8.self).lowercased()
        return ["vipAddress", "secureVipAddress"].compactMap { texts[$0] }
            .flatMap { $0.lowercased().split(separator: ",") }
            .map { $0.filter { !$0.isWhitespace } }.filter { !$0.isEmpty && $0 != own }
    }

    package func routes(in context: ProtocolContext) -> [HTTPRoute] {
        guard settings.isEnabled else { return [] }
        let routes = ["/eureka/", "/eureka/v2/"].flatMap { base in
            let routes = EurekaRoutes(base: base, context: context)
            return routes.writes + routes.reads
        }
        return (routes + [unsupported]).map { route in
            var route = route
            route.refusesUnknownToken = true
            return route
        }
    }

    private var unsupported: HTTPRoute {
        var route = HTTPRoute(
            "eureka/unsupported", [.get, .head, .put, .post, .delete], "/eureka/{rest...}", .query,
            encoder: AnyEncoder(StatusEncoder())
        ) { request, path, _ in
            let segments = path.text("rest")?.split(separator: "/") ?? []
            let area = ["peerreplication", "asg", "apps"].first { segments.contains($0[...]) }
            let place = "/eureka/\(area.map { "\($0)/" } ?? "")..."
            return .unsupported(
                "\(request.method.rawValue.uppercased()) \(place) of Eureka's API",
                Response(
                    status: 501, text: "not supported: this registry serves only Eureka's clients\n"
                ))
        }
        // Clients join a URL that ends with a slash and a path that begins with one.
        route.isFallback = true
        return route
    }
}

private struct EurekaRoutes {
    let base: String
    let context: ProtocolContext

    private var decoder: EurekaWrites { EurekaWrites(context: context) }

    var writes: [HTTPRoute] {
        let instance = "apps/{app}/{id}"
        return [
            write("heartbeat", .put, instance, .renew) { request, path throws(Rejection) in
                try decoder.renew(path, Parameters(queryOf: request))
            },
            write("register", .post, "apps/{app}", .register) { request, path throws(Rejection) in
                let caller = IPAddress(request.clientAddress)
                let zone = request.clientZone.map { String(decoding: $0, as: UTF8.self) }
                return try request.withBody { body throws(Rejection) in
                    try decoder.register(path, body: body, caller: caller, zone: zone)
                }
            },
            write("cancel", .delete, instance, .cancel) { _, path throws(Rejection) in
                try decoder.cancel(path)
            },
            write("status", .put, "\(instance)/status", .set) { request, path throws(Rejection) in
                try decoder.setOverride(
                    path, Parameters(queryOf: request), caller: IPAddress(request.clientAddress))
            },
            write("status", .delete, "\(instance)/status", .set) {
                request, path throws(Rejection) in
                try decoder.removeOverride(path, Parameters(queryOf: request))
            },
            write("metadata", .put, "\(instance)/metadata", .set) {
                request, path throws(Rejection) in
                try decoder.mergeMetadata(path, request.withTarget { QueryText.pairs($1) })
            },
        ]
    }

    var reads: [HTTPRoute] {
        [
            catalog("apps", "apps") { _ in .all }, catalog("apps", "apps/") { _ in .all },
            catalog("delta", "apps/delta") { _ in .delta },
            catalog("vips", "vips/{vip}") { .vip($0.text("vip") ?? "", isSecure: false) },
            catalog("vips", "svips/{vip}") { .vip($0.text("vip") ?? "", isSecure: true) },
            catalog("instance", "instances/{id}", Self.instance),
            app("app", "apps/{app}") { _ in .app },
            app("instance", "apps/{app}/{id}", Self.instance),
        ]
    }

    private static func instance(_ path: Parameters) -> EurekaList.Kind {
        .instance(id: Array((path.text("id") ?? "").utf8))
    }

    private func write(
        _ name: String, _ method: Method, _ path: String, _ kind: Operation.Kind,
        decode: @escaping (borrowing Request, Parameters) throws(Rejection) -> Decoded
    ) -> HTTPRoute {
        let encoder = AnyEncoder(EurekaWriteEncoder(success: kind == .register ? 204 : 200))
        var route = HTTPRoute("eureka/\(name)", [method], base + path, kind, encoder: encoder) {
            request, path, _ throws(Rejection) in try decode(request, path)
        }
        route.logsRefusals = true
        return route
    }

    private func catalog(
        _ name: String, _ path: String, _ kind: @escaping (Parameters) -> EurekaList.Kind
    ) -> HTTPRoute {
        let env = Array(context.node.env.utf8)
        return HTTPRoute(
            "eureka/\(name)", [.get, .head], base + path, .query,
            encoder: AnyEncoder(StatusEncoder())
        ) { request, path, _ in
            var list = EurekaList(kind: kind(path), format: Self.format(of: request))
            list.refillsApps = list.kind == .delta && Self.isFromNodeJS(request)
            let scope: Query.Scope = list.kind == .delta ? .changes(env: env) : .catalog(env: env)
            var query = Query(scope, needsAllInstances: true)
            if case .instance = list.kind { query.reader = .provider }
            if list.kind == .all || list.kind == .delta {
                let name = "\(request.clientAddress) \(request.text(of: "User-Agent") ?? "")"
                query.client = ByteHash.common.wide(name.utf8.span)
            }
            return .operation(.query(query), AnyEncoder(list))
        }
    }

    private func app(
        _ name: String, _ path: String, _ kind: @escaping (Parameters) -> EurekaList.Kind
    ) -> HTTPRoute {
        HTTPRoute(
            "eureka/\(name)", [.get, .head], base + path, .query,
            encoder: AnyEncoder(StatusEncoder())
        ) {
            request, path, _ throws(Rejection) in
            let app = try decoder.app(path)
            var list = EurekaList(kind: kind(path), format: Self.format(of: request))
            if list.kind != .app { list.caller = IPAddress(request.clientAddress) }
            return .lookup(.app([app])) { found, batch in
                let apps = batch.store(apps: [(found.app ?? app, 0)])
                var query = Query(.apps(apps, .anyStatus))
                // fargo reads its own instance before and after it registers.
                if list.kind != .app { query.reader = .provider }
                return .operation(.query(query), AnyEncoder(list))
            }
        }
    }

    private static func format(of request: borrowing Request) -> EurekaFormat {
        let format = EurekaFormat(accept: request.text(of: "Accept") ?? "")
        let isAPISIX = request.text(of: "User-Agent")?.hasPrefix("lua-resty-http") == true
        return format == .json && isAPISIX ? .jsonForAPISIX : format
    }

    /// eureka-js-client is the one client that sends no name.
    private static func isFromNodeJS(_ request: borrowing Request) -> Bool {
        request.text(of: "User-Agent") == nil && request.acceptsGzip && format(of: request) == .json
    }
}

extension Request {
    fileprivate func text(of header: StaticString) -> String? {
        withHeader(header) { value -> String? in
            if let value { String(decoding: value.copied, as: UTF8.self) } else { nil }
        }
    }
}
