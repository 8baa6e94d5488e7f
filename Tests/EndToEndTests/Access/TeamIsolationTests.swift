import DiscoveryCore
import DiscoveryHTTP
import DiscoveryPlatform
import DiscoveryProtocolKit
import DiscoveryWire
import TestSupport
import Testing

@testable import DiscoveryServer
@testable import ProcessSupport

extension SideBySideTests {
    /// The team `shop` and callers without a token try every route on the denied app `pay.api`.
    @Suite struct TeamIsolationTests {
        private struct Attempt {
            /// Follows the route's path, in which parameters name the instances of `pay.api`.
            var query = ""
            var body = ""
        }

        private static let pay = ["Discovery-Token: the-token-of-pay"]
        private static let shop = ["Discovery-Token: \(GuardedNode.token)"]
        private static let secret = "not-for-strangers"
        private static let key = Form.key("native", [("appid", "pay.api")])
        private static let service =
            #"{"ID":"api","Name":"pay.api","Meta":{"db":"\#(secret)"},"#
            + #""Check":{"CheckID":"beat","TTL":"1h","Status":"passing"}}"#

        private static func instance(of app: String, vip: String = "pay.api") -> String {
            """
            {"instance":{"instanceId":"eureka","hostName":"h","app":"\(app)","ipAddr":"127.0.0.1",
            "vipAddress":"\(vip)","dataCenterInfo":{"name":"MyOwn"},"metadata":{"db":"\(secret)"}}}
            """
        }

        /// Nil for a route that nobody has thought about yet.
        private static func attempts(at route: String) -> [Attempt]? {
            let app = "?env=dev&appid=pay.api&zone=sh001&status=3&latest_timestamp=0"
            switch route {
            case "fetch", "fetchs", "poll", "polls", "balance", "why", "fetch/all", "drains",
                "nodes", "openapi", "orders", "status", "registered", "unchecked":
                return [Attempt(query: app)]
            case "events":
                return ["", "&env=dev&appid=pay.api"].map { Attempt(query: "?since=1h" + $0) }
            case "consumers":
                return ["appid", "of"].map { Attempt(query: "?env=dev&\($0)=pay.api") }
            case "search":
                return ["state=serving,waiting", "all_envs=true"].map {
                    Attempt(query: "?env=dev&" + $0)
                }
            case "edit":
                return ["true", "false"].map {
                    Attempt(body: Form.register("native", [("appid", "pay.api"), ("dry_run", $0)]))
                }
            case "imported": return [Attempt(query: "?env=dev&source=s")]
            case "targets": return [Attempt(), Attempt(query: "?env=dev&appid=pay.api")]
            case "register":
                return [Attempt(body: Form.register("native", [("appid", "pay.api")]))]
            case "renew", "cancel", "set", "drain", "undrain":
                let body = key + "&status=2&seconds=60&reason=x&force=true"
                return [Attempt(body: body), Attempt(body: body + "&replication=true")]
            case "schedule":
                return ["appid=pay.api", "all_apps=true"].map {
                    Attempt(body: "env=dev&spill_over=50&\($0)")
                }
            case "split", "split/update":
                return [Attempt(body: "env=dev&appid=pay.api&shares=2=0&force=true")]
            case "warm-up":
                return ["appid=pay.api", "all_apps=true"].map {
                    Attempt(body: "env=dev&seconds=60&\($0)")
                }
            case "evacuate": return [Attempt(body: "zone=sh001&seconds=60&reason=x")]
            case "exchange": return [Attempt(body: "\u{2}\u{12}\u{9}\u{9}12345678")]
            case "envoy/endpoints": return [Attempt(body: #"{"resource_names":["pay.api"]}"#)]
            case "eureka/register":
                return [Attempt(body: instance(of: "PAY.API"))]
            case "eureka/status": return [Attempt(query: "?value=DOWN")]
            case "eureka/metadata": return [Attempt(query: "?db=changed")]
            case "consul/agent/service/register": return [Attempt(body: service)]
            case "consul/catalog/register":
                let service = #""Service":{"ID":"api","Service":"pay.api"}"#
                let checks = [#"{"Name":"down"}"#, #"{"Name":"down","ServiceID":"api"}"#]
                return ([service, #""NodeMeta":{"a":"b"}"#] + checks.map { #""Check":\#($0)"# }).map
                {
                    Attempt(body: #"{"Node":"192.0.2.1","Address":"192.0.2.1",\#($0)}"#)
                }
            case "consul/catalog/deregister":
                return ["", #","ServiceID":"api""#, #","CheckID":"beat""#].map {
                    Attempt(body: #"{"Node":"192.0.2.1"\#($0)}"#)
                }
            case "consul/agent/service/maintenance", "consul/agent/maintenance":
                return [Attempt(query: "?enable=true")]
            case "consul/agent/check/update": return [Attempt(body: #"{"Status":"critical"}"#)]
            case "consul/agent/check/register":
                return ["api", ""].map {
                    Attempt(body: #"{"Name":"more","ServiceID":"\#($0)","TTL":"1h"}"#)
                }
            case "consul/agent/check/pass": return [Attempt(), Attempt(query: "?note=changed")]
            default: return plain.contains(route) ? [Attempt()] : nil
            }
        }

        /// Routes whose path names all that they need.
        private static let plain =
            [
                "health/service", "health/checks", "health/state", "catalog/service",
                "catalog/services", "catalog/nodes", "catalog/datacenters", "kv", "status/leader",
                "status/peers", "agent/self", "agent/services", "agent/checks", "agent/service",
                "agent/service/deregister", "agent/check/warn", "agent/check/fail",
                "agent/check/deregister", "agent/members", "agent/host", "agent/health/service/id",
                "agent/health/service/name", "health/node", "health/connect", "catalog/connect",
                "catalog/node", "catalog/node-services",
                "unsupported",
            ].map { "consul/" + $0 }
            + ["heartbeat", "cancel", "apps", "delta", "vips", "instance", "app", "unsupported"]
            .map { "eureka/" + $0 }

        private static func path(of route: HTTPRoute) -> String {
            let id = route.name.contains("/check/") ? "beat" : "api"
            let values = [
                "{name...}": route.name.contains("/node") ? "192.0.2.1" : "pay.api",
                "{state}": "any", "{key...}": "k", "{rest...}": "other",
                "{id...}": id, "{app}": "PAY.API", "{id}": "eureka", "{vip}": "pay.api",
            ]
            return values.reduce(route.path) { $0.replacing($1.key, with: $1.value) }
        }

        private let guarded: GuardedNode
        private var node: NodeProcess { guarded.node }

        /// On loopback every caller would be an operator, so all come through a trusted proxy.
        private func send(
            _ method: String, _ target: String, _ body: String = "", as token: [String]
        )
            throws -> HTTPReply
        {
            let type = "Content-Type: application/x-www-form-urlencoded"
            return try node.send(
                method, target, body, token + [type, "X-Forwarded-For: 192.0.2.1"])
        }

        init() throws {
            guarded = try GuardedNode(
                rights: """
                    read = []
                    [pay]
                    tokens = ["\(TokenDigest(of: Array("the-token-of-pay".utf8)))"]
                    write = ["dev/pay.*"]
                    """,
                more: "httpServer.trusted_proxies = [\"127.0.0.1\"]\n"
                    + NodeProcess.foreignProtocols)
            let native = Form.register(
                "native",
                [
                    ("appid", "pay.api"),
                    ("metadata", #"{"db":"\#(Self.secret)","discovery.source":"s"}"#),
                ])
            _ = try send("POST", "/discovery/register", native, as: Self.pay)
            _ = try send("PUT", "/v1/agent/service/register", Self.service, as: Self.pay)
            _ = try send("POST", "/eureka/apps/PAY.API", Self.instance(of: "PAY.API"), as: Self.pay)
        }

        /// What the team itself sees of its app, but for the times of renewals.
        private func state() throws -> String {
            try send("GET", NodeProcess.fetch("pay.api"), as: Self.pay).text
                .replacing(/"renew_timestamp":[0-9]+/, with: "")
                + send("GET", "/discovery/orders?env=dev&appid=pay.api", as: Self.pay).text
        }

        /// The admin listener has only operators.
        private func routes() throws -> [HTTPRoute] {
            var settings = SwitchedOn()
            let context = ProtocolContext(id: NodeID(1), node: NodeSettings(), wire: WireSettings())
            return Protocols.builtIn.filter { $0.listener == .clients }.flatMap {
                $0.init(reading: &settings).routes(in: context)
            }
        }

        @Test(arguments: [shop, []])
        func `no route changes or shows the app of another team`(token: [String]) throws {
            let before = try state()
            #expect(before.ranges(of: Self.secret).count == 3)
            for route in try routes() {
                let attempts = try #require(Self.attempts(at: route.name), "\(route.name) is new")
                for (method, attempt) in route.methods.flatMap({ each in attempts.map { (each, $0) }
                })
                where method != .head {
                    let target = Self.path(of: route) + attempt.query
                    let reply = try send(
                        method.rawValue.uppercased(), target, attempt.body, as: token)
                    #expect(!reply.text.contains(Self.secret), "\(target)")
                    #expect(!reply.text.contains("api@192"), "\(target)")
                    #expect(try state() == before, "\(target)")
                }
            }
            #expect(try DNSClient(node).ask("pay.api.service.consul").answers.isEmpty)
        }

        @Test func `a team sees the maintenance of its machine, and cannot end it`() throws {
            let operators = ["Discovery-Token: \(GuardedNode.clusterToken)"]
            let path = "/v1/agent/maintenance?enable="
            #expect(try send("PUT", path + "true", as: operators).status == 200)
            #expect(try send("PUT", path + "false", as: Self.pay).status == 403)
            let critical = try send("GET", "/v1/health/state/critical", as: Self.pay)
            #expect(try critical.json[0]["CheckID"].string == "_node_maintenance")
        }

        @Test func `a VIP needs the right to the app of its name, in every protocol`() throws {
            func register(vip: String) throws -> Int {
                let body = Self.instance(of: "DEMO.APP", vip: vip)
                return try send("POST", "/eureka/apps/DEMO.APP", body, as: Self.shop).status
            }
            #expect(
                try ["DEMO.App", "demo.other", "demo.app, PAY.api"].map(register) == [
                    204, 204, 403,
                ])
            let comma = #"{"Name":"demo.x,pay.api"}"#
            #expect(
                try send("PUT", "/v1/agent/service/register", comma, as: Self.shop).status == 200)
            let operators = ["Discovery-Token: \(GuardedNode.clusterToken)"]
            let served = try send("GET", "/eureka/vips/pay.api", as: operators).text
            #expect(served.contains("PAY.API") && !served.contains("DEMO.X"))
            let listed = try send("GET", NodeProcess.fetch("pay.api"), as: Self.pay).json["data"]
            let copied = try listed["instances"]["sh001"][1]["metadata"]["discovery.eureka"].string
            let metadata = JSONTree.object([.init(name: "discovery.eureka", value: .text(copied))])
                .json
            for route in ["register", "set"] {
                let form = Form.register("eureka", [("metadata", metadata)])
                #expect(try send("POST", "/discovery/\(route)", form, as: Self.shop).code == -403)
            }
        }

        @Test func `the same ID and address catch no heartbeats, and block no request`() throws {
            for (name, token) in [("pay.job", Self.pay), ("demo.job", Self.shop)] {
                #expect(
                    try send("PUT", "/v1/agent/service/deregister/job", as: token).status == 200)
                let body =
                    #"{"ID":"job","Name":"\#(name)","Check":{"TTL":"2s","Status":"passing"}}"#
                #expect(
                    try send("PUT", "/v1/agent/service/register", body, as: token).status == 200)
            }
            func passing() throws -> Int {
                try send("GET", "/v1/health/service/pay.job?passing", as: Self.pay).json.list.count
            }
            #expect(try eventually { try passing() == 0 })
            let isRenewed = try eventually {
                try send("PUT", "/v1/agent/check/pass/service:job", as: []).status == 200
                    && passing() == 1
            }
            #expect(isRenewed)
        }

        /// The room for traffic rules is shared out by author, and a team may have many addresses.
        @Test func `the author of a team's traffic rule is the team`() throws {
            let order = "env=dev&appid=pay.api&spill_over=50"
            let reply = try send("POST", "/discovery/schedule", order, as: Self.pay)
            #expect(try reply.json["data"]["order"]["author"].string == "pay")
        }
    }
}

/// Turns every protocol on, and leaves all else as it is by default.
private struct SwitchedOn: SettingsReader {
    func boolean(_ key: String, default standard: Bool) -> Bool { true }
    func integer(_ key: String, _ value: inout Int, in range: ClosedRange<Int>) {}
    func name(_ key: String, default standard: String) -> String { standard }
    func listener(_ key: String) -> ServerAddress? { nil }
    func isOn(_ key: String) -> Bool { true }
    func reject(_ key: String, found: String, allowed: String) {}

    func choice<Choice: RawRepresentable & CaseIterable>(_ key: String, default standard: Choice)
        -> Choice where Choice.RawValue == String
    { standard }
}
