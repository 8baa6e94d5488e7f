import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Redirects, and what a check may send. The interop tests compare the rest with real Consul.
    @Suite(.serialized) struct RedirectTests {
        private let settings = NodeProcess.foreignProtocols + NodeProcess.allowsLoopback

        private func redirecting(to location: String) throws -> CheckedService {
            let service = try CheckedService()
            service.answer("HTTP/1.1 302 Found\r\nLocation: \(location)\r\n\r\n")
            return service
        }

        private func register(_ members: String, at node: NodeProcess) throws -> HTTPReply {
            try node.agent(
                "service/register", #"{"Name":"web","Check":{"Interval":"1s",\#(members)}}"#)
        }

        @Test func `a declared check fails behind a redirect only by a status`() throws {
            let (node, target) = (try NodeProcess(settings), try CheckedService(status: 503))
            let service = try redirecting(to: target.url + "/hush")
            let check = "/ interval=1s failures=1"
            #expect(try node.register("a", at: service.url, check: check).code == 0)
            let way = "\(service.url)/ redirects to \(target.url), which"
            #expect(try eventually { try node.mark() == "critical: \(way) answers 503" })
            target.answer("")
            #expect(try eventually { try node.mark().hasPrefix("warning: \(way) fails") })
            target.answer(status: 200)
            #expect(try eventually { try node.mark() == "" })
        }

        /// 127.2 is a name for 127.0.0.2.
        @Test(arguments: [
            ("127.0.0.2:1", "checks.allow must have 127.0.0.2"),
            ("127.2:1", "checks.allow must have 127.0.0.2"), ("localhost:OWN", "the node's own"),
        ])
        func `a redirect is judged like a check, and a barred one is no failure`(
            host: String, cause: String
        )
            throws
        {
            let node = try NodeProcess(settings)
            let service = try redirecting(to: "//" + host.replacing("OWN", with: "\(node.port)"))
            #expect(try register(#""HTTP":"\#(service.url)""#, at: node).status == 200)
            #expect(try eventually { try node.get("/v1/health/checks/web").text.contains(cause) })
            #expect(try node.get("/v1/health/service/web?passing").text != "[]")
        }

        @Test func `a redirect to a login page ends a critical state`() throws {
            let (node, service) = (try NodeProcess(settings), try CheckedService(status: 503))
            #expect(try node.register("a", at: service.url, check: "/ interval=1s").code == 0)
            #expect(try eventually { try node.upHosts == [] })
            service.answer("HTTP/1.1 302 Found\r\nLocation: //127.0.0.2:1/login\r\n\r\n")
            #expect(try eventually { try node.upHosts == ["a"] })
            #expect(try node.mark().contains("which is not called: checks.allow must have"))
        }

        @Test func `a redirect has the time-out of its check`() throws {
            let (node, target) = (try NodeProcess(settings), try CheckedService())
            target.answer(nil)
            let service = try redirecting(to: target.url)
            #expect(
                try register(#""HTTP":"\#(service.url)","Timeout":"300ms""#, at: node).status == 200
            )
            #expect(
                try eventually {
                    try node.get("/v1/health/checks/web").text.contains(
                        "which does not answer within 300ms")
                })
        }

        /// Defect: the lists of all services showed the former result for up to a minute.
        @Test func `the agent's list has the latest result`() throws {
            let (node, service) = (try NodeProcess(settings), try CheckedService())
            service.answer(nil)
            let members = #""HTTP":"\#(service.url)","Timeout":"500ms""#
            #expect(try register(members, at: node).status == 200)
            #expect(try eventually { try node.get("/v1/agent/checks").text.contains("within") })
        }

        @Test func `a password and a body reach the service, and no reader`() throws {
            let node = try NodeProcess(settings + "unsafe_methods = true\n")
            let service = try CheckedService(status: 503)
            let url = "http://u:hush@127.0.0.1:\(service.port)/"
            let members = #""HTTP":"\#(url)","Method":"POST","Body":"hush""#
            #expect(try register(members, at: node).status == 200)
            #expect(
                try eventually { try node.get("/v1/agent/checks").text.contains("answers 503") })
            let (request, basic) = (try #require(service.requests.first), "dTpodXNo")
            #expect(request.contains("Basic \(basic)\r\n") && request.hasSuffix("\r\n\r\nhush"))
            let refusal = try register(#""HTTP":"http://u:hush@h:port/""#, at: node)
            #expect(refusal.status >= 400)
            let paths = ["/discovery/fetch/all", "/v1/health/service/web", "/eureka/apps"]
            for text in try paths.map({ try node.get($0).text }) + [
                refusal.text, node.child.errors.text,
            ] {
                #expect(!text.contains("hush") && !text.contains(basic))
            }
        }
    }
}
