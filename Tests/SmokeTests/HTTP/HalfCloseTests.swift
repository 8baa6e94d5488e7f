import TestSupport
import Testing

@testable import ProcessSupport

extension SmokeTests {
    /// Clients that close their sending side behind the request, as `nc -N` does.
    @Suite(.serialized) struct HalfCloseTests {
        @Test func `a write that waits for the peers gets its response`() throws {
            let group = try NodeGroup(["sh001", "sh001"], more: NodeProcess.foreignProtocols)
            try group.waitUntilMet()
            let body = #"{"Name":"shop","ID":"shop-1","Port":8080}"#
            for path in ["register", "maintenance/shop-1?enable=true", "deregister/shop-1"] {
                let client = try group[0].connect()
                try client.send(
                    "PUT /v1/agent/service/\(path) HTTP/1.0\r\n"
                        + "Content-Length: \(body.utf8.count)\r\n\r\n\(body)")
                client.endSending()
                #expect(try client.remainder().hasPrefix("HTTP/1.0 200 "), "\(path)")
            }
        }

        @Test func `a reload gets its result`() throws {
            let node = try NodeProcess("[log]")
            let client = try HTTPClient(port: node.adminPort)
            try client.send(HTTPRequest.post("/reload", ""))
            client.endSending()
            #expect(try client.remainder().hasPrefix("HTTP/1.1 200 "))
        }

        /// The provider may have died, or have deregistered on another connection.
        @Test func `a registration that the rate limit delays is refused, and never listed`() throws
        {
            let node = try NodeProcess(
                "[limits]\nclient_mode = \"enforce\"\nclient_requests_per_second = 1\n")
            let clients = try (0..<30).map { index in
                let client = try node.connect()
                try client.send(HTTPRequest.post("/discovery/register", Form.register("h\(index)")))
                client.endSending()
                return client
            }
            let statuses = try clients.map { try $0.reply().status }
            #expect(Set(statuses) == [200, 503])
            #expect(try node.hostnames().count == statuses.count { $0 == 200 })
        }

        @Test func `a poll is forgotten, although Envoy sends it with POST`() throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            #expect(try node.register("a").code == 0)
            func request(_ version: String) -> String {
                HTTPRequest.post(
                    "/v3/discovery:endpoints",
                    #"{"version_info":"\#(version)","resource_names":["demo.app"]}"#,
                    ["x-envoy-expected-rq-timeout-ms: 30000"])
            }
            let client = try node.connect()
            try client.send(request(try client.exchange(request("")).json["versionInfo"].string))
            #expect(try node.holds(1))
            client.endSending()
            #expect(try client.remainder() == "")
            #expect(try node.holds(0))
        }
    }
}
