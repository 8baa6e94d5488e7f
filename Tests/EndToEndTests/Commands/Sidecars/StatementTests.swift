import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// What a node tells `discovery forward`, and what it makes of a kept write's age.
    @Suite struct StatementTests {
        private let asks = "Discovery-Statement: 1"

        private func put(_ path: String, _ body: String = "", age: Int, at node: NodeProcess) throws
        {
            let headers = ["Discovery-Age: \(age)", "Content-Length: \(body.utf8.count)"]
            let request = HTTPRequest.head("PUT", "/v1/agent/" + path, headers) + "\r\n" + body
            #expect(try HTTPClient(port: node.port).exchange(request).status == 200)
        }

        @Test func `a node states its cluster and its lists in every response, if asked`() throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            #expect(try node.register("h1").code == 0)
            func statement(_ target: String) throws -> String {
                let text = try #require(node.get(target, [asks]).header("Discovery-Statement"))
                #expect(try node.get(target).header("Discovery-Statement") == nil)
                return text.replacing(/&clock=[0-9]{13}/, with: "").replacing(
                    /=[1-9][0-9]+:/, with: "=V:")
            }
            let polls = "/discovery/polls?env=dev&appid=demo.app,gone&latest_timestamp=0,0"
            let expected = [
                (polls, "&list=V:demo.app&missing=0:gone"), ("/eureka/apps", "&list=V:"),
                ("/v1/health/service/demo.app", "&list=V:"),
                ("/v1/health/service/none", "&empty=V:"),
                ("/no/route", ""), ("/discovery/fetch", ""), ("/v1/session/list", ""),
            ]
            for (target, lists) in expected {
                #expect(try statement(target) == "env=dev&zone=sh001&age" + lists)
            }
        }

        @Test func `a list depends on the caller only behind a trusted proxy`() throws {
            let trust = "httpServer.trusted_proxies = [\"127.0.0.1\"]\n"
            for isTrusted in [false, true] {
                let node = try NodeProcess((isTrusted ? trust : "") + NodeProcess.foreignProtocols)
                let depends = try ["/v1/agent/self", "/v1/catalog/services"].map {
                    try node.get($0, [asks]).header("Discovery-Statement")?.contains("&caller")
                }
                #expect(depends == [isTrusted, false])
            }
        }

        @Test func `a write after its deadline is refused`() throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            let text = try node.get("/no/route", [asks]).header("Discovery-Statement") ?? ""
            let clock = try #require(text.firstMatch(of: /clock=([0-9]+)/).flatMap { Int($0.1) })
            let statuses = try [clock - 1, clock + 600_000].map { deadline in
                let headers = [asks, "Discovery-Deadline: \(deadline)", "Content-Length: 0"]
                let head = HTTPRequest.head("PUT", "/v1/agent/service/deregister/web", headers)
                return try HTTPClient(port: node.port).exchange(head + "\r\n").status
            }
            #expect(statuses == [503, 200])
        }

        @Test func `a Consul service and its consumer stay in the zone that is named`() throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            let (zone, body) = ("Discovery-Zone: sh%5F2", #"{"Name":"web","Port":80}"#)
            let head = HTTPRequest.head(
                "PUT", "/v1/agent/service/register", [zone, "Content-Length: \(body.utf8.count)"])
            #expect(try HTTPClient(port: node.port).exchange(head + "\r\n" + body).status == 200)
            let near = HTTPRequest.post(
                "/discovery/register", Form.register("h1", [("appid", "web")]))
            #expect(try HTTPClient(port: node.port).exchange(near).code == 0)
            let list = try node.get("/v1/health/service/web", [zone]).text
            #expect(list.contains(#""Datacenter":"sh_2""#) && !list.contains("sh001"))
        }

        @Test func `neither a report nor an initial status counts after its TTL`() throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            func passes(_ name: String) throws -> Bool {
                try node.get("/v1/health/service/\(name)?passing").text.contains(name)
            }
            for (name, age) in [("fresh", 59_000), ("stale", 61_000)] {
                let body = #"{"Name":"\#(name)","Port":80,"Check":{"TTL":"1m","Status":"passing"}}"#
                try put("service/register", body, age: age, at: node)
            }
            try put("check/pass/service:stale", age: 61_000, at: node)
            #expect(try passes("fresh") && !passes("stale"))
            try put("check/pass/service:stale", age: 59_000, at: node)
            try put("check/fail/service:fresh", age: 61_000, at: node)
            #expect(try !passes("fresh") && passes("stale"))
        }
    }
}
