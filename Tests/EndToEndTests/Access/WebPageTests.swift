import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Pages whose owner lets their name lead to the machine of their reader.
    @Suite struct WebPageTests {
        private func status(_ path: String, host: String, port: UInt16) throws -> Int {
            let request = "GET \(path) HTTP/1.1\r\nHost: \(host)\r\n\r\n"
            let reply = try HTTPClient(port: port).exchange(request)
            guard path.hasPrefix("/discovery/") else { return reply.status }
            // kratos sees only the code of a native route.
            #expect(reply.status == 200)
            return try reply.code == 0 ? 200 : -reply.code
        }

        @Test func `a foreign name reads no plain port on loopback`() throws {
            let node = try NodeProcess()
            let forwarder = try ForwarderProcess(to: ["127.0.0.1:\(node.port)"])
            defer { withExtendedLifetime(forwarder) {} }
            for (path, port) in [
                ("/ui/apps", node.adminPort), ("/clients", node.adminPort),
                ("/metrics", node.adminPort), ("/discovery/fetch/all", node.port),
                ("/discovery/fetch/all", forwarder.port),
            ] {
                for host in ["evil.example", "localhost.evil.example:80", "127.0.0.1.example"] {
                    #expect(try status(path, host: host, port: port) == 403, "\(host)\(path)")
                }
                for host in [
                    "localhost", "127.0.0.1:\(port)", "[::1]:\(port)", "upstream", "a.localhost",
                    "host.docker.internal:80", "Registry.Service.Consul.",
                ] {
                    #expect(try status(path, host: host, port: port) == 200, "\(host)\(path)")
                }
            }
        }

        @Test(arguments: [
            "httpServer.trusted_proxies = ['127.0.0.1']", "cluster.advertise = 'Node.Example:9'",
        ])
        func `a trusted proxy and the node's own name pass`(settings: String) throws {
            let node = try NodeProcess(settings)
            #expect(try status("/discovery/nodes", host: "node.example", port: node.port) == 200)
        }

        @Test func `a write of a web page is refused before it is read`() throws {
            let node = try NodeProcess()
            #expect(
                try node.post("/discovery/register", "env=dev", ["Origin: http://x.example"]).code
                    == -403)
        }

        @Test func `a dashboard that other machines reach may be called by any name`() throws {
            let node = try NodeProcess(admin: "0.0.0.0:0")
            #expect(try status("/ui/apps", host: "node.example", port: node.adminPort) == 200)
        }
    }
}
