import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Spring Cloud's server calls an instance with its ID only in the metadata `HOST:ID`, and
    /// Netflix's server calls it `HOST`.
    @Suite(.serialized, .alsoThroughForwarder) struct EurekaNameTests {
        private let node: NodeProcess

        init() throws { node = try NodeProcess(NodeProcess.foreignProtocols) }

        private func register(_ id: String?) throws {
            let metadata = id.map { #""instanceId":"\#($0)""# } ?? ""
            let body = """
                {"instance":{"hostName":"host","app":"DEMO.APP","ipAddr":"127.0.0.1","port":80,
                "dataCenterInfo":{"name":"MyOwn"},"metadata":{\(metadata)}}}
                """
            #expect(try node.send("POST", "/eureka/apps/DEMO.APP", body).status == 204)
        }

        private func status(_ method: String, _ name: String) throws -> Int {
            try node.send(method, "/eureka/apps/DEMO.APP/\(name)").status
        }

        @Test(arguments: ["a", "host:a"], ["host:a", "host"])
        func `an instance is found under either name`(id: String, name: String) throws {
            try register(id)
            #expect(try node.hostnames() == ["host:a"])
            #expect(try node.send("PUT", "/eureka/apps/OTHER/\(name)").status == 404)
            for method in ["GET", "PUT", "DELETE"] { #expect(try status(method, name) == 200) }
            #expect(try node.hostnames() == [])
        }

        @Test func `two instances on one host stay two, and the host's name means neither`() throws
        {
            for id in ["a", "b", "a"] { try register(id) }
            #expect(try status("PUT", "host") == 404 && status("DELETE", "host") == 404)
            #expect(try node.hostnames() == ["host:a", "host:b"])
            #expect(try status("DELETE", "host:a") == 200 && status("PUT", "host") == 200)
            #expect(try node.hostnames() == ["host:b"])
        }

        @Test func `an instance without any ID keeps the host's name for itself`() throws {
            for id in ["a", nil, "a"] { try register(id) }
            #expect(try node.hostnames() == ["host", "host:a"])
            #expect(try status("DELETE", "host") == 200 && node.hostnames() == ["host:a"])
        }

        @Test func `a record under the host's name gives way, and passes its override on`() throws {
            try node.eureka("host", #","metadata":{"instanceId":"a"}"#)
            #expect(try status("PUT", "host/status?value=OUT_OF_SERVICE") == 200)
            try register("a")
            #expect(try node.hostnames() == ["host:a"] && node.upHosts.isEmpty)
        }
    }
}
