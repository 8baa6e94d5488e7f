import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// What particular clients of Consul and Eureka rely on, by their sources.
    @Suite(.serialized, .alsoThroughForwarder) struct ClientHabitTests {
        private let node: NodeProcess

        init() throws { node = try NodeProcess(NodeProcess.foreignProtocols) }

        private func index(_ reply: HTTPReply) throws -> String {
            try #require(reply.header("X-Consul-Index"), "\(reply.head)")
        }

        private func schedule(_ shares: String) throws -> Bool {
            let form = "env=dev&appid=demo.app&callers=sh001&shares=\(shares)"
            return try node.post("/discovery/schedule", form).code == 0
        }

        private func logs(_ text: String) -> Bool {
            eventually { node.child.errors.text.contains(text) }
        }

        @Test(arguments: ["catalog/services", "health/state/any"])
        func `a list of all services wakes gateways whenever they would call other addresses`(
            path: String
        ) throws {
            for zone in ["sh001", "sh002"] {
                #expect(try node.register("a", [("zone", zone)]).code == 0)
            }
            let changes: [() throws -> Bool] = [
                { try node.register("b").code == 0 },
                { try node.register("b", [("addrs", "http://10.0.0.1:81")]).code == 0 },
                { try node.cancel("b").code == 0 }, { try schedule("sh001=1,sh002=1") },
            ]
            for change in changes {
                let (before, held) = (try index(node.get("/v1/\(path)")), try node.connect())
                try held.send(HTTPRequest.get("/v1/\(path)?index=\(before)"))
                #expect(try node.holds(1) && change())
                #expect(try index(held.reply(within: 20)) != before)
            }
        }

        @Test func `a schedule is in the weights that Spring reads`() throws {
            func weights() throws -> [String] {
                try node.get("/v1/health/service/demo.app").text
                    .matches(of: /"weight":"([0-9]+)"/).map { String($0.1) }
            }
            for zone in ["sh001", "sh002"] {
                #expect(try node.register(zone, [("zone", zone), ("metadata", "{}")]).code == 0)
            }
            #expect(try weights() == [] && schedule("sh001=9,sh002=1"))
            #expect(try weights() == ["9", "1"])
        }

        @Test func `a schedule's weights stay small for zones of any size`() throws {
            for (zone, count) in [("sh001", 19), ("sh002", 20), ("sh003", 21)] {
                for number in 0..<count {
                    #expect(try node.register("\(zone)-\(number)", [("zone", zone)]).code == 0)
                }
            }
            #expect(try schedule("sh001=34,sh002=33,sh003=33"))
            let weights = try node.get("/v1/health/service/demo.app").text
                .matches(of: /"weight":"([0-9]+)"/).compactMap { Int($0.1) }
            let (sum, largest) = (weights.reduce(0, +), try #require(weights.max()))
            #expect(weights.count == 60 && sum < 6_000)
            #expect(abs(Double(19 * largest) / Double(sum) - 0.34) < 0.004)
        }

        @Test func `a name with dots needs no right to read its last label`() throws {
            let guarded = try GuardedNode(
                rights: "[others]\nread = [\"dev/demo.hello\"]\n", more: "consul.enabled = true")
            #expect(try guarded.node.get("/v1/health/service/hello?tag=demo").status == 200)
            #expect(try guarded.node.get("/v1/health/service/hello?tag=other").status == 403)
        }

        @Test func `a tag may be the start of a name with dots, unless a service has it`() throws {
            func apps(_ target: String) throws -> [String] {
                try node.get("/v1/health/service/\(target)").json.list.map {
                    try $0["Service"]["Service"].string
                }
            }
            #expect(try node.register("a", [("appid", "a.b.c")]).code == 0)
            for tag in ["a.b", "A.B", "version%3Dv1.a.b"] {
                #expect(try apps("c?tag=\(tag)") == ["a.b.c"], "\(tag)")
            }
            for tag in ["b", "other.a.b", "a..b", "a.b&tag=x"] {
                #expect(try apps("c?tag=\(tag)") == [], "\(tag)")
            }
            try node.agent("service/register", #"{"Name":"c"}"#)
            #expect(try apps("c?tag=a.b") == ["a.b.c"])
            try node.agent("service/register", #"{"Name":"c","Tags":["a.b"]}"#)
            #expect(try apps("c?tag=a.b") == ["c"])
        }

        @Test func `a watch by tag and name finds an app that appears later`() throws {
            let (target, held) = ("/v1/health/service/app?tag=demo", try node.connect())
            let known = try index(node.get(target))
            try held.send(HTTPRequest.get("\(target)&index=\(known)"))
            #expect(try node.holds(1) && node.register("a").code == 0)
            let next = try index(held.reply(within: 20))
            #expect(try node.get("\(target)&index=\(next)").json.list.count == 1)
        }

        @Test func `a watch of a key is held with an index from before a restart`() throws {
            var status = 0
            let time = try seconds {
                status = try node.get("/v1/kv/a?index=2000&wait=200ms").status
            }
            #expect(status == 404 && time >= 0.2)
        }

        @Test func `Eureka's list has the URL of an HTTP check, and the chosen port alone`() throws
        {
            let node = try NodeProcess(NodeProcess.foreignProtocols + NodeProcess.allowsLoopback)
            let metadata = #"{"discovery.port":"80","discovery.check":"/up interval=1h"}"#
            let form =
                Form.register("a", [("addrs", "http://127.0.0.1:80"), ("metadata", metadata)])
                + "&addrs=https://127.0.0.1:443"
            #expect(try node.post("/discovery/register", form).code == 0)
            let instance = try node.eurekaJSON("instances/a")["instance"]
            #expect(try instance["healthCheckUrl"].string == "http://127.0.0.1/up")
            #expect(try instance["port"]["@enabled"].string == "true")
            #expect(try instance["securePort"]["@enabled"].string == "false")
        }

        @Test func `an IPv6 host has brackets in JSON, and XML's readers add them`() throws {
            #expect(try node.register("a", [("addrs", "http://[::1]:80")]).code == 0)
            let instance = try node.eurekaJSON("instances/a")["instance"]
            #expect(
                try instance["hostName"].string == "[::1]" && instance["ipAddr"].string == "::1")
            #expect(try node.get("/eureka/apps").text.contains("<hostName>::1<"))
        }

        @Test(arguments: [true, false])
        func `a check of Spring's whole health page is logged`(isConsul: Bool) throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols + NodeProcess.allowsLoopback)
            let service = try CheckedService()
            for (id, path) in [("good", "/actuator/health/readiness"), ("bad", "/actuator/health")]
            {
                let url = service.url + path
                let body = #"{"Name":"\#(id)","Check":{"HTTP":"\#(url)","Interval":"1h"}}"#
                let more = #","metadata":{"discovery.check":"\#(url) interval=1h"}"#
                let reply =
                    isConsul
                    ? try node.agent("service/register", body) : try node.eureka(id, app: id, more)
                #expect(reply.status < 300)
            }
            #expect(eventually { node.child.errors.text.contains("bad: a check calls /actuator") })
            #expect(!node.child.errors.text.contains("good: a check"))
        }

        @Test func `a check that keeps a dead service listed for a week is logged`() throws {
            let checks = #"[{"TTL":"1h","DeregisterCriticalServiceAfter":"1m"},{"TTL":"1h"}]"#
            try node.agent("service/register", #"{"Name":"web","Checks":\#(checks)}"#)
            #expect(logs("service:web:2 has no DeregisterCriticalServiceAfter"))
        }

        @Test func `a weight for only some instances gets a warning once Spring may read it`()
            throws
        {
            func warns(_ host: String) throws -> Bool {
                try Command.run(
                    ["set", "demo.app", host, "--env", "dev", "--zone", "sh001"]
                        + ["--meta", "weight=5"], node
                ).errors.contains("missing weight")
            }
            for id in ["a", "b"] { try node.eureka(id) }
            #expect(try !warns("a"))
            #expect(try node.get("/v1/health/service/demo.app").status == 200)
            #expect(try eventually { try warns("a") } && !warns("b"))
        }
    }
}
