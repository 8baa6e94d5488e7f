import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// `discovery forward` in the place of a Consul agent, or before Eureka's clients and Envoy.
    @Suite(.serialized) struct ForwardedProtocolTests {
        private let web = #"{"Name":"web","Address":"10.0.0.1","Port":80}"#

        private func send(
            _ method: String, _ target: String, _ body: String = "", _ headers: [String] = [],
            through forwarder: ForwarderProcess
        ) throws -> HTTPReply {
            let head = HTTPRequest.head(
                method, target, headers + ["Content-Length: \(body.utf8.count)"])
            return try HTTPClient(port: forwarder.port).exchange(head + "\r\n" + body)
        }

        @Test func `a blocking query has its index, and is held as long as at a node`() throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols + "[polls]\nhold_seconds = 6")
            let forwarder = try ForwarderProcess(to: [node.clientAddress])
            #expect(
                try send("PUT", "/v1/agent/service/register", web, through: forwarder).status == 200
            )
            let target = "/v1/health/service/web"
            let (first, direct) = (
                try send("GET", target, through: forwarder), try node.get(target)
            )
            for name in ["X-Consul-Index", "X-Consul-Knownleader", "X-Consul-Lastcontact"] {
                #expect(first.header(name) == direct.header(name) && first.header(name) != nil)
            }
            let index = try #require(direct.header("X-Consul-Index"))
            var held = first
            let time = try seconds {
                held = try send("GET", "\(target)?index=\(index)", through: forwarder)
            }
            #expect(held.status == 200 && held.body == direct.body && time > 5.5)
        }

        @Test(arguments: ["blademaster", "Java-EurekaClient/v2", "curl/8"])
        func `a read has the same status, headers and body as at the node`(agent: String) throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            let forwarder = try ForwarderProcess(to: [node.clientAddress])
            #expect(try node.register("a", [("addrs", "http://10.0.0.1:80")]).code == 0)
            let schedule = "env=dev&appid=demo.app&callers=sh001&shares=sh001=1"
            #expect(try node.post("/discovery/schedule", schedule).code == 0)
            for target in [
                "/discovery/polls?env=dev&appid=demo.app&hostname=h&latest_timestamp=0",
                "/discovery/register", "/discovery/unknown", "/v1/health/service/demo.app",
                "/v1/agent/services", "/v1/kv/key", "/eureka/apps", "/eureka/apps/NONE",
            ] {
                let headers = ["User-Agent: \(agent)", "Accept: application/json"]
                let request = HTTPRequest.head("GET", target, headers) + "\r\n"
                let replies = try [node.port, forwarder.port].map { port in
                    let reply = try HTTPClient(port: port).exchange(request)
                    let own = ["date", "vary", "kratos-trace-id"]
                    let lines = reply.head.lowercased().split(separator: "\r\n").dropFirst()
                        .filter { line in !own.contains { line.hasPrefix($0) } }
                    return ["\(reply.status)", reply.text] + lines.map(String.init).sorted()
                }
                #expect(replies[0] == replies[1], "\(target)")
            }
        }

        @Test func `a request for events is held as long as at a node`() throws {
            let node = try NodeProcess("[polls]\nhold_seconds = 6")
            let forwarder = try ForwarderProcess(to: [node.clientAddress])
            let cursor = try node.get("/discovery/events").json["data"]["cursor"].string
            #expect(
                try send("GET", "/discovery/events?cursor=\(cursor)", through: forwarder).code == 0)
        }

        @Test(arguments: [
            HTTPRequest.get("/v1/catalog/services"),
            HTTPRequest.get("/v1/catalog/services?index=2&wait=100ms"),
            HTTPRequest.post("/v3/discovery:endpoints", #"{"resource_names":["a"]}"#),
        ])
        func `a request that hangs at one node goes to the next`(request: String) throws {
            let (frozen, node) = (try BilibiliPeer(), try NodeProcess(NodeProcess.foreignProtocols))
            frozen.stopAnswering()
            let forwarder = try ForwarderProcess(to: [frozen.address, node.clientAddress])
            #expect(try HTTPClient(port: forwarder.port).exchange(request).status == 200)
            withExtendedLifetime((frozen, node)) {}
        }

        @Test func `a node that is not ready is passed over, but not one that refuses a mistake`()
            throws
        {
            let starting = try NodeProcess("enableprotect = true\n" + NodeProcess.foreignProtocols)
            let ready = try NodeProcess(NodeProcess.foreignProtocols)
            let forwarder = try ForwarderProcess(to: [starting, ready].map(\.clientAddress))
            #expect(try send("GET", "/v1/catalog/services", through: forwarder).status == 200)
            #expect(try send("PUT", "/v1/agent/check/pass/x", through: forwarder).status == 500)
            #expect(try send("GET", "/v1/session/list", through: forwarder).status == 501)
            _ = try send("PUT", "/v1/agent/service/register", web, through: forwarder)
            #expect(try ready.hostnames("web").count == 1)
        }

        @Test func `Eureka's clients get the format that they ask for`() throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            let forwarder = try ForwarderProcess(to: [node.clientAddress])
            let body = """
                {"instance":{"instanceId":"a","hostName":"host","app":"WEB","ipAddr":"10.0.0.1",
                "port":{"$":80,"@enabled":"true"},"dataCenterInfo":{"name":"MyOwn"}}}
                """
            #expect(try send("POST", "/eureka/apps/WEB", body, through: forwarder).status == 204)
            let list = try send(
                "GET", "/eureka/apps/WEB", "", ["Accept: application/json"], through: forwarder)
            #expect(try list.json["application"]["name"].string == "WEB")
        }

        /// Without the header, a node holds the request for 750 ms.
        @Test func `Envoy's request is held as long as it says`() throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            #expect(try node.register("a", [("addrs", "http://10.0.0.1:80")]).code == 0)
            let forwarder = try ForwarderProcess(to: [node.clientAddress])
            func ask(_ version: String) throws -> HTTPReply {
                try send(
                    "POST", "/v3/discovery:endpoints",
                    #"{"version_info":"\#(version)","resource_names":["demo.app"]}"#,
                    ["x-envoy-expected-rq-timeout-ms: 2000"], through: forwarder
                )
            }
            let version = try ask("").json["versionInfo"].string
            var status = 0
            let time = try seconds { status = try ask(version).status }
            #expect(status == 304 && time > 1.4)
        }

        @Test(arguments: [true, false])
        func `a token reaches the node, and that of the forwarder wins`(hasOwn: Bool) throws {
            let guarded = try GuardedNode(more: NodeProcess.foreignProtocols)
            let forwarder = try ForwarderProcess(
                to: [guarded.node.clientAddress],
                environment: hasOwn ? ["DISCOVERY_TOKEN": GuardedNode.token] : [:])
            let reply = try send(
                "PUT", "/v1/agent/service/register?token=old", #"{"Name":"demo.app"}"#,
                ["X-Consul-Token: \(hasOwn ? "the-one-for-consul" : GuardedNode.token)"],
                through: forwarder)
            #expect(try reply.status == 200 && guarded.node.hostnames().count == 1)
        }

        @Test(arguments: [
            "/v1/agent/service/deregister/web", "/eureka/apps/WEB/a/status?value=DOWN",
        ])
        func `without a node and a state folder a write fails by its status`(target: String) throws
        {
            let node = try NodeProcess()
            let forwarder = try ForwarderProcess(to: [node.clientAddress])
            #expect(node.stop() == .exited(0))
            #expect(try send("PUT", target, web, through: forwarder).status == 503)
        }
    }
}
