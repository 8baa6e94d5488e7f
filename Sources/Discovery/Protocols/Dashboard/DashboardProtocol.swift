internal import CDiscoveryDashboard
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryNativeAPI
package import DiscoveryProtocolKit
internal import DiscoveryWire

/// The dashboard on the admin address: its files, the data of its pages, and its actions.
package struct DashboardProtocol: RegistryProtocol {
    package static let listener = ListenerRole.admin

    /// Whether operators may drain instances here. Off by default, because nobody has to say who
    /// they are unless the ACL file names operators.
    private let hasActions: Bool

    /// Browsers show how long ago each program renewed, and renewals are no changes. So they ask
    /// again after this time in any case.
    private static let hold = 3 * TimeSpan.second

    package init(reading settings: inout some SettingsReader) {
        hasActions = settings.boolean("dashboard.actions", default: false)
    }

    package func routes(in context: ProtocolContext) -> [HTTPRoute] {
        let status = AnyEncoder(StatusEncoder())
        let node = DashboardNode(context, hasActions: hasActions)
        var routes = Self.files.map { path, file in
            HTTPRoute("ui", [.get, .head], path, .query, encoder: status) { _, _, _ in
                .response(file)
            }
        }
        routes.append(OpenAPIFile.route(at: "/openapi.json", in: context))
        for index in routes.indices { routes[index].isPublic = true }
        routes += PageQuery.Page.allCases.map { page in
            HTTPRoute("ui/\(page)", [.get, .head], "/ui/\(page)", .inspect, encoder: status) {
                request, _, _ throws(Rejection) in
                let query = try PageQuery(
                    page, Parameters(queryOf: request), of: node,
                    needsToken: context.needsOperatorToken())
                return .operation(query.operation, AnyEncoder(query))
            }
        }
        routes.append(
            HTTPRoute(
                "ui/changes", [.get, .head], "/ui/changes", .query,
                encoder: AnyEncoder(WaitEncoder())
            ) {
                request, _, _ throws(Rejection) in
                let parameters = Parameters(queryOf: request)
                // A page from before an upgrade sends another text, and is told of a change.
                let latest = parameters.text("since").flatMap { Int64($0) } ?? 0
                let scope = Query.Scope.catalog(env: try node.env(in: parameters), latest: latest)
                return .operation(.query(Query(scope, wait: Query.Wait(hold: Self.hold))))
            })
        routes.append(StatusQuery.route(at: "/ui/status", in: context))
        let decoder = NativeDecoder(context)
        let native: [Route] = hasActions ? [.consumers, .drain, .undrain] : [.consumers]
        return routes + native.map { decoder.route($0, at: "/ui/\($0.name)") }
    }

    /// Says that the wait is over. The page then asks for its data, so the catalog is not read.
    private struct WaitEncoder: ResponseEncoder {
        private static let unchanged = ResponseHead(
            status: 200, contentType: ResponseHead.json, headers: headers, code: .outcome(-304))

        func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
            if case .refused = outcome { return StatusEncoder().encode(outcome, into: &body) }
            body.bytes.append("{}")
            if case .unchanged = outcome { return Self.unchanged }
            return DashboardProtocol.json
        }
    }

    /// Nothing may come from elsewhere, and no text of a client can become markup.
    private static let headers: [HTTPHeader] = [
        (
            name: "Content-Security-Policy",
            value: "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
                + "img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
                + "require-trusted-types-for 'script'; trusted-types 'none'"
        ),
        (name: "X-Content-Type-Options", value: "nosniff"),
        (name: "Referrer-Policy", value: "no-referrer"), (name: "Cache-Control", value: "no-cache"),
    ]

    static let json = ResponseHead(status: 200, contentType: ResponseHead.json, headers: headers)

    private static let files = makeFiles()

    private static func makeFiles() -> [(path: String, file: Response)] {
        var files: [(String, Response)] = []
        while let file = unsafe dashboard_file_at(Int32(files.count))?.pointee {
            let bytes = unsafe UnsafeBufferPointer(start: file.bytes, count: Int(file.count))
            let head = ResponseHead(
                status: 200, contentType: unsafe String(cString: file.type), headers: headers)
            let response = Response(head, SharedBody(unsafe Array(bytes)))
            files.append((unsafe String(cString: file.path), response))
        }
        return files
    }
}
