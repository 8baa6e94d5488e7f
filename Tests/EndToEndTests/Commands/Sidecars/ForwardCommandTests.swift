import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    @Suite struct ForwardCommandTests {
        /// Defect: each request waited for the node for 45 s, which is longer than clients wait.
        @Test func `a node that takes requests and answers none is left`() throws {
            let (silent, node) = (try BilibiliPeer(), try NodeProcess())
            silent.stopAnswering()
            let forwarder = try ForwarderProcess(
                to: [silent.address, "127.0.0.1:\(node.port)"])
            let client = try HTTPClient(port: forwarder.port)
            for host in ["h1", "h2"] {
                #expect(
                    try client.exchange(
                        HTTPRequest.post("/discovery/register", Form.register(host))
                    ).code == 0)
            }
            #expect(try node.hostnames() == ["h1", "h2"])
        }

        @Test func `a packed list passes packed, and is unpacked for other clients`() throws {
            let node = try NodeProcess()
            for index in 0..<100 { #expect(try node.register("h\(index)").code == 0) }
            let target = NodeProcess.fetch("demo.app")
            #expect(
                try node.get(target, ["Accept-Encoding: gzip"]).header("Content-Encoding") == "gzip"
            )
            let forwarder = try ForwarderProcess(to: ["127.0.0.1:\(node.port)"])
            let reply = try HTTPClient(port: forwarder.port).exchange(HTTPRequest.get(target))
            #expect(try reply.body == node.get(target).body)
            let request = HTTPRequest.get(target, ["Accept-Encoding: gzip"])
            let packed = try HTTPClient(port: forwarder.port).exchange(request)
            #expect(
                packed.header("Content-Encoding") == "gzip" && packed.body.count < reply.body.count)
            #expect(packed.header("Discovery-Statement") == nil)
        }

        @Test func `a response that only claims to be gzip is a failure`() throws {
            let node = try BilibiliPeer(headers: ["Content-Encoding: gzip"])
            let forwarder = try ForwarderProcess(to: [node.address])
            let client = try HTTPClient(port: forwarder.port)
            #expect(try client.exchange(HTTPRequest.get("/discovery/status")).status == 503)
            #expect(
                node.requests.last { $0.route == "status" }?.head.contains("Accept-Encoding: gzip")
                    == true)
        }

        /// -504 and -509 are a bilibili node's time-out and rate limit.
        @Test(arguments: [-503, -504, -509, -400])
        func `commands and the forwarder leave a node for the same codes`(code: Int) throws {
            let refusing = try BilibiliPeer(headers: ["Kratos-Status-Code: \(code)"])
            refusing.answer { _ in #"{"code":\#(code),"message":"no"}"# }
            let node = try BilibiliPeer()
            let nodes = [refusing.address, node.address]
            let isLeft = code != -400

            let ended = try Command.run([
                "nodes", "--server", nodes.joined(separator: ","),
            ])
            #expect(ended.code == (isLeft ? 0 : 2), "\(ended.errors)")

            let forwarder = try ForwarderProcess(to: nodes)
            let client = try HTTPClient(port: forwarder.port)
            let codes = try (0..<2).map { _ in
                try client.exchange(HTTPRequest.get("/discovery/nodes")).code
            }
            #expect(codes == [code == -503 ? 0 : code, isLeft ? 0 : code])
        }

        @Test func `Prometheus sees from the status that no node responds`() throws {
            let node = try NodeProcess()
            let forwarder = try ForwarderProcess(to: ["127.0.0.1:\(node.port)"])
            #expect(node.stop() == .exited(0))
            let client = try HTTPClient(port: forwarder.port)
            let statuses = try ["/prometheus/targets", "/discovery/nodes"].map {
                try client.exchange(HTTPRequest.get($0)).status
            }
            #expect(statuses == [503, 200])
        }

        @Test func `two forwarders that call each other name the loop`() throws {
            let port = try ReservedPort()
            let first = try ForwarderProcess(to: [port.address])
            let second = try ForwarderProcess(
                to: ["127.0.0.1:\(first.port)"], listen: port.address, flags: ["--state", "none"])
            let reply = try HTTPClient(port: second.port).exchange(
                HTTPRequest.get("/v1/agent/services"))
            #expect(reply.status == 503 && reply.text.contains("leads back"))
            withExtendedLifetime(first) {}
        }

        @Test func `no method becomes another one`() throws {
            let node = try BilibiliPeer()
            let forwarder = try ForwarderProcess(to: [node.address])
            let client = try HTTPClient(port: forwarder.port)
            let statuses = try ["PUT", "PATCH", "DELETE"].map { method in
                try client.exchange(HTTPRequest.head(method, "/discovery/nodes", []) + "\r\n")
                    .status
            }
            #expect(statuses == [200, 405, 200])
            #expect(
                node.requests.filter { $0.route == "nodes" }.map(\.method) == ["PUT", "DELETE"])
        }

        /// Defect: Go clients with a token in the address of their node took one without it.
        @Test func `nodes whose addresses are hidden stay without`() throws {
            let node = try BilibiliPeer()
            let answer =
                #"{"code":0,"data":{"infra.discovery":{"instances":{"z":[{"#
                + #""appid":"infra.discovery","addrs":[]}]}}}}"#
            node.answer { $0.route == "polls" ? answer : nil }
            let forwarder = try ForwarderProcess(to: [node.address])
            let client = try HTTPClient(port: forwarder.port)
            #expect(
                try client.exchange(HTTPRequest.get("/discovery/polls?appid=infra.discovery"))
                    .text.contains(#""addrs":[]"#))
        }
    }
}
