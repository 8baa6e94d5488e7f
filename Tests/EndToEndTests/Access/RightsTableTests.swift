import DiscoveryWire
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Every route, sent by every kind of caller to a real node.
    @Suite struct RightsTableTests {
        private enum Caller: CaseIterable {
            case stranger, token, address, certificate, expired, node
        }

        private static let rights =
            GuardedNode.table("former", token: "expired") + """
                expires = 2020-01-01
                [office]
                addresses = ["127.0.0.2"]
                write = ["dev/demo.*"]
                read = []
                [reader]
                certificates = ["reader.internal"]
                read = ["dev/*"]
                """

        private static func permitted(_ route: Route) -> [Caller] {
            switch route {
            case .renew, .nodes, .status: Caller.allCases
            // These leave out what the caller may not read.
            case .search, .imported: Caller.allCases.filter { $0 != .expired }
            case .register, .cancel, .set, .edit, .consumers: [.token, .address, .node]
            case .drain, .undrain, .schedule, .split, .splitUpdate, .warmUp:
                [.token, .address, .node]
            case .evacuate: [.node]
            case .fetch, .fetchs, .poll, .polls, .balance, .why, .rules, .events, .registered,
                .unchecked, .drains:
                [.token, .address, .certificate, .node]
            case .fetchAll: [.token, .node]
            case .exchange: [.node]
            }
        }

        private static func request(_ route: Route, by caller: Caller) -> String {
            let tokens: [Caller: String] = [
                .token: GuardedNode.token, .expired: "expired", .node: GuardedNode.clusterToken,
            ]
            let headers = tokens[caller].map { ["Discovery-Token: \($0)"] } ?? []
            guard route.isPost else {
                let query =
                    "env=dev&appid=demo.app&zone=sh001&status=1&latest_timestamp=0&source=east"
                return HTTPRequest.get("\(route.path)?\(query)", headers)
            }
            let body =
                switch route {
                // A comparison: version, kind and sum.
                case .exchange: "\u{2}\u{12}\u{9}\u{9}12345678"
                case .cancel: Form.key("token")
                case .schedule: "env=dev&appid=demo.app&spill_over=0"
                case .split, .splitUpdate: "env=dev&appid=demo.app&shares=2=0&force=true"
                case .warmUp: "env=dev&appid=demo.app&seconds=60"
                case .evacuate: "zone=sh001&seconds=60&reason=power&dry_run=true"
                default:
                    Form.register(
                        route == .register ? "\(caller)" : "node",
                        [("seconds", "60"), ("reason", "disk")])
                }
            return HTTPRequest.post(route.path, body, headers)
        }

        /// The answers have no times and no ports, because these differ from node to node.
        private func table(mode: String) throws -> [(route: Route, caller: Caller, text: String)] {
            let (own, reader) = (
                try TestCertificate("node"), try TestCertificate("reader.internal")
            )
            let guarded = try GuardedNode(
                mode: mode, rights: Self.rights,
                more: own.settings + "client_ca = \"\(reader.chain)\"")
            let (port, securePort) = (guarded.node.port, try #require(guarded.node.securePort))
            defer { withExtendedLifetime(guarded) {} }
            let clients = try Caller.allCases.map { caller in
                let client = try HTTPClient(
                    port: caller == .certificate ? securePort : port,
                    from: caller == .address ? "127.0.0.2" : GuardedNode.outside ?? "127.0.0.1")
                if caller == .certificate {
                    try client.startTLS(trusting: own.chain, showing: reader)
                }
                return client
            }
            // Principals have names only if the file is read, and a cursor is of one node.
            let changing = try Regex(
                #"[0-9]{19}|milliseconds":[0-9]+|1:\#(port)|1:\#(securePort)|"cursor":"[^"]*""#
                    + #"|,"principal":"[^"]*"|"consumers":\[.*\]|"usage":\{[^}]*\}"#)
            return try Route.allCases.flatMap { route in
                try zip(Caller.allCases, clients).map { caller, client in
                    let reply = try client.exchange(Self.request(route, by: caller))
                    // The sums in the answer to a comparison depend on times.
                    let isBinary = route == .exchange && caller == .node
                    let head = "\(reply.header("Kratos-Status-Code") ?? "") \(reply.headerNames)"
                    let body = isBinary ? "" : reply.text.replacing(changing, with: "")
                    #expect(reply.status == 200 && !body.contains("-400"), "\(route): \(body)")
                    return (route, caller, head + body)
                }
            }
        }

        @Test func `enforce lets each caller use exactly its routes`() throws {
            for (route, caller, text) in try table(mode: "enforce") {
                let isPermitted = Self.permitted(route).contains(caller)
                #expect(text.hasPrefix("-403") != isPermitted, "\(route) by \(caller): \(text)")
            }
        }

        @Test func `report answers the same bytes as off`() throws {
            for (off, report) in zip(try table(mode: "off"), try table(mode: "report")) {
                #expect(off.text == report.text, "\(off.route) by \(off.caller)")
            }
        }
    }
}
