internal import DiscoveryCore
internal import DiscoveryHTTP
package import DiscoveryProtocolKit
package import DiscoveryShared
internal import DiscoveryWire

/// Envoy's endpoint discovery (EDS) over REST, as a long poll.
package struct EnvoyProtocol: RegistryProtocol {
    private let settings: ProtocolSwitch

    package var listen: Endpoint? { settings.listen }

    /// Envoy lists its extensions in each request, some 3,000 values.
    static let valuesMax = 20_000

    package init(reading settings: inout some SettingsReader) {
        self.settings = ProtocolSwitch("envoy", reading: &settings)
    }

    package func routes(in context: ProtocolContext) -> [HTTPRoute] {
        let route = HTTPRoute(
            "envoy/endpoints", [.post], "/v3/discovery:endpoints", .query,
            encoder: AnyEncoder(StatusEncoder())
        ) { request, _, batch throws(Rejection) in
            try Self.decode(request, context.node, &batch)
        }
        return settings.isEnabled ? [route] : []
    }

    private static func decode(
        _ request: borrowing Request, _ node: NodeSettings, _ batch: inout Batch
    ) throws(Rejection) -> Decoded {
        let body = try request.withBody { body throws(Rejection) in
            try JSONTree.read(body, "the body", valuesMax: valuesMax)
        }
        // JSON for Protocol Buffers has two spellings of each name.
        let names = body["resource_names"].items + body["resourceNames"].items
        let version = body["version_info"].text + body["versionInfo"].text
        guard names.count == 1, let name = names[0].textIfAny else {
            throw Rejection("resource_names must have one name, like [ENV/]APPID[?scheme=grpc]")
        }
        let (app, scheme) = try resource(name, env: node.env)
        let locality = body["node"]["locality"]["zone"].text
        let zone = try Parameters([("zone", locality.isEmpty ? node.zone : locality)]).name("zone")
        let known = max(0, Int64(version) ?? 0)
        let apps = batch.store(apps: [(app, known)])
        let wait = Query.Wait(hold: hold(request), options: [.emptyIsChange, .endsWithList])
        return .operation(
            .query(Query(.apps(apps), wait: wait)),
            AnyEncoder(LoadAssignment(name: name, scheme: scheme, zone: zone, known: known)))
    }

    private static func resource(_ name: String, env: String) throws(Rejection)
        -> (app: AppKey, scheme: String?)
    {
        let path = name.prefix { $0 != "?" }
        let (option, prefix) = (name[path.endIndex...], "?scheme=")
        guard option.isEmpty || option.hasPrefix(prefix) && (9...64).contains(option.utf8.count)
        else {
            throw Rejection("a resource's name may end in ?scheme=NAME, but in no other option")
        }
        let parts = path.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false).map(
            String.init)
        let key = Parameters([
            ("env", parts.count == 2 ? parts[0] : env), ("appid", parts.last ?? ""),
        ])
        return (try key.app(), option.isEmpty ? nil : option.dropFirst(prefix.count).lowercased())
    }

    /// Most of the time that Envoy waits for a response: a second unless it says otherwise.
    private static func hold(_ request: borrowing Request) -> Int64 {
        let milliseconds = request.withHeader("x-envoy-expected-rq-timeout-ms") { value -> Int32? in
            if let value { Int32(String(decoding: value.copied, as: UTF8.self)) } else { nil }
        }
        return Int64(milliseconds ?? 1_000) * Duration.millisecond / 4 * 3
    }
}
