import TestSupport
import Testing

@testable import ProcessSupport

extension SmokeTests {
    @Suite(.serialized, .alsoThroughForwarder) struct ConsulTests {
        private static let settings = "[consul]\nenabled = true\n"
        private static let service = "/v1/health/service/demo.app"

        private func names(_ node: NodeProcess, _ query: String = "") throws -> [String] {
            try names(node.get(Self.service + query))
        }

        private func names(_ reply: HTTPReply) throws -> [String] {
            try reply.json.list.map { try $0["Node"]["Node"].string }
        }

        private func index(_ reply: HTTPReply) throws -> String {
            try #require(reply.header("X-Consul-Index"), "\(reply.head)")
        }

        @Test func `it is off until it is enabled, which needs no restart`() throws {
            let node = try NodeProcess("[log]")
            #expect(try node.get(Self.service).status == 404)
            _ = try node.reload(Self.settings)
            #expect(try eventually { try node.get(Self.service).text == "[]" })
        }

        @Test func `an instance has Consul's fields, and its text stays text`() throws {
            let node = try NodeProcess(Self.settings)
            let fields = [
                ("addrs", "https://[::1]"), ("version", "2"),
                ("metadata", #"{"weight":"3","A":"\"<\n","bare":"","discovery.lease":"1h"}"#),
            ]
            #expect(try node.register("a", fields).code == 0)
            let service = try node.get(Self.service).json[0]["Service"]
            #expect(try service["Address"].string == "::1" && service["Port"].int == 443)
            let tags = try service["Tags"].list.map { try $0.string }
            #expect(tags == ["A=\"<\n", "bare", "weight=3", "version=2"])
            #expect(try service["Weights"]["Passing"].int == 3)
            #expect(try service["Meta"]["secure"].string == "true")
            let flat = try node.get("/v1/catalog/service/demo.app").json[0]
            #expect(try flat["Node"].string == "a" && flat["ServiceID"].string == "demo.app:a")
            #expect(try node.get("/v1/catalog/services").json["demo.app"].list.count == 4)
            #expect(try names(node, "?tag=BARE&tag=version%3D2") == ["a"])
            #expect(try names(node, "?tag=bare&tag=other") == [])
        }

        @Test func `zones, envs and health choose the instances`() throws {
            let (node, closed) = (
                try NodeProcess(Self.settings + NodeProcess.allowsLoopback), try ReservedPort()
            )
            #expect(try node.register("far", [("zone", "sh002")]).code == 0)
            #expect(try node.register("uat", [("env", "uat")]).code == 0)
            #expect(try node.register("portless", [("addrs", "grpc://h")]).code == 0)
            #expect(try names(node) == ["far"] && names(node, "?dc=sh001") == [])
            #expect(try node.register("near").code == 0)
            #expect(try node.register("waiting", [("status", "2")]).code == 0)
            #expect(
                try node.register("sick", at: "tcp://\(closed.address)", check: "tcp").code == 0)
            #expect(try eventually { try names(node, "?passing") == ["near"] })
            #expect(try names(node, "?passing=False") == ["near", "sick"])
            #expect(try names(node, "?dc=sh002") == ["far"] && names(node, "?ns=uat") == ["uat"])
            let critical = try node.get("/v1/health/state/critical").json.list
            #expect(try critical.map { try $0["Output"].string.contains("refuses") } == [true])
        }

        @Test(arguments: [service, "/v1/catalog/services"])
        func `a blocking query may go to another node each time`(path: String) throws {
            let group = try NodeGroup(["sh001", "sh001"], more: Self.settings)
            try group.waitUntilMet()
            var reply = try group[0].get(path)
            for (step, change) in ["register", "cancel", "register"].enumerated() {
                let (node, other) = (try group[(step + 1) % 2], try group[step % 2])
                let query = "\(path)?index=\(try index(reply))"
                var again = reply
                let time = try seconds { again = try node.get(query + "&wait=0.2s") }
                #expect(time >= 0.2 && again.body == reply.body)
                let held = try node.connect()
                try held.send(HTTPRequest.get(query))
                // A cluster this young reports no list as emptied between two requests.
                #expect(try node.holds(1))
                #expect(
                    try (change == "cancel" ? other.cancel("a") : other.register("a")).code == 0)
                reply = try held.reply(within: 20)
                #expect(reply.text.contains("demo.app") == (change == "register"))
            }
        }

        @Test(arguments: [service, "/v1/catalog/services"])
        func `a node that has started empty takes no list away`(path: String) throws {
            let old = try NodeProcess(Self.settings)
            #expect(try old.register("a").code == 0)
            let query = "\(path)?wait=10ms&index=\(try index(old.get(path)))"
            #expect(try NodeProcess(Self.settings).get(query).status == 503)
        }

        @Test(arguments: [
            ("?index=-1", "Invalid index"), ("?wait=5", "Invalid wait"),
            ("?wait=1..s", "Invalid wait"),
            ("?passing=maybe", "Invalid value"), ("?filter=a", "Invalid filter at byte"),
            ("?partition=a", "not supported"), ("?dc=%01", "control characters"),
        ])
        func `a wrong parameter is named`(query: String, cause: String) throws {
            let reply = try NodeProcess(Self.settings).get(Self.service + query)
            #expect(reply.status == 400 && reply.text.contains(cause))
        }

        @Test func `no key exists, and writes of keys are refused, logged and counted`() throws {
            let node = try NodeProcess(Self.settings)
            let keys = try node.get("/v1/kv/config/a/?recurse")
            #expect(keys.status == 404 && keys.body.isEmpty)
            let query = "/v1/kv/?wait=200ms&index=\(try index(keys))"
            let time = try seconds { _ = try node.get(query) }
            #expect(time >= 0.2)
            let put =
                HTTPRequest.head("PUT", "/v1/kv/a?token=secret", []) + "\r\n"
            #expect(try node.connect().exchange(put).status == 501)
            #expect(eventually { node.child.errors.text.contains("not supported: PUT /v1/kv/") })
            #expect(!node.child.errors.text.contains("secret"))
            #expect(try node.metric("discovery_requests_total", ["code": "-501"]) == 1)
        }

        @Test func `a token shows the apps that its ACL allows`() throws {
            let folder = try TemporaryFolder()
            // The SHA-256 of "abc".
            let hash = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
            try folder.write(
                "auth", "[a]\ntokens = [\"sha256:\(hash)\"]\nwrite = [\"dev/*\"]\nread = []")
            let node = try NodeProcess(
                Self.settings + "[cluster]\ntoken = \"0123456789abcdef\"\n"
                    + "[auth]\nmode = \"enforce\"\nfile = \"\(folder.path(of: "auth"))\"")
            let register = Form.register("a")
            #expect(
                try node.post("/discovery/register", register, ["Discovery-Token: abc"]).code == 0)
            #expect(try names(node.get(Self.service, ["X-Consul-Token: abc"])) == ["a"])
            #expect(try names(node, "?token=abc") == ["a"])
            #expect(try node.get(Self.service, ["X-Consul-Token: abd"]).status == 403)
            #expect(try node.get("/v1/catalog/services?token=abd").status == 403)
            #expect(try node.get("/v1/catalog/services").text == "{}")
            #expect(try node.get("/v1/health/state/any").text.contains("demo.app") == false)
        }
    }
}
