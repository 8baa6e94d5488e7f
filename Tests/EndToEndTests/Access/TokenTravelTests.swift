import AsyncHTTPClient
import DiscoveryClient
import TestSupport
import Testing

extension SideBySideTests {
    /// Where the tokens of clients go.
    @Suite(.serialized) struct TokenTravelTests {
        private func configuration(_ node: String, token: String) throws -> ClientConfiguration {
            var configuration = try ClientConfiguration(
                environment: [
                    "DISCOVERY_NODES": "http://\(node)/", "DEPLOY_ENV": "dev\n", "ZONE": "z",
                ])
            configuration.token = token
            configuration.gracePeriod = .zero
            configuration.registrations = [
                Registration(appID: "demo.app", addresses: ["http://h:1"])
            ]
            return configuration
        }

        private func run(_ client: RegistryClient, until condition: () throws -> Bool) async throws
        {
            let task = Task { await client.run() }
            #expect(try await eventuallyAsync(condition))
            task.cancel()
            await task.value
        }

        @Test(arguments: [false, true])
        func `a token that ends in a line break gives its rights`(isShared: Bool) async throws {
            let (folder, token) = (try TemporaryFolder(), "0123456789abcdef")
            try folder.write("auth", "")
            let node = try NodeProcess(
                "[cluster]\ntoken = \"\(token)\"\n"
                    + "[auth]\nmode = \"enforce\"\nfile = \"\(folder.path(of: "auth"))\"")
            let client = try RegistryClient(
                configuration("127.0.0.1:\(node.port)", token: token + "\n"),
                httpClient: isShared ? .shared : nil)
            try await run(client) { try !node.hostnames().isEmpty }
        }

        @Test func `a token of two lines is refused, and not shown`() throws {
            let error = #expect(throws: DiscoveryError.self) {
                try RegistryClient(configuration("h:1", token: "secret\nmore"))
            }
            #expect("\(error.map { "\($0)" } ?? "secret")".contains("secret") == false)
        }

        @Test(arguments: [false, true])
        func `a redirect takes no token elsewhere`(isShared: Bool) async throws {
            let (node, stranger) = (try CheckedService(), try CheckedService())
            node.answer(
                "HTTP/1.1 307 X\r\nLocation: \(stranger.url)/\r\nContent-Length: 0\r\n"
                    + "Connection: close\r\n\r\n")
            let client = try RegistryClient(
                configuration("127.0.0.1:\(node.port)", token: "secret"),
                httpClient: isShared ? .shared : nil)
            try await run(client) { (isShared ? stranger : node).requests.count >= 3 }
            #expect(node.requests.allSatisfy { $0.contains("secret") })
            #expect(!stranger.requests.contains { $0.contains("secret") })
        }

        @Test func `a node warns once of a token in its address`() throws {
            let folder = try TemporaryFolder()
            try folder.write("auth", "[others]\nwrite = [\"dev/*\"]")
            let node = try NodeProcess(
                "[auth]\nmode = \"report\"\nfile = \"\(folder.path(of: "auth"))\"")
            for scheme in ["Basic", "Basic"] {
                let reply = try node.post(
                    "/discovery/register", Form.register("a"), ["Authorization: \(scheme) eDp5"])
                #expect(try reply.code == 0)
            }
            #expect(node.stop() == .exited(0))
            #expect(node.child.errors.text.ranges(of: "x:TOKEN@node").count == 1)
        }

        @Test func `a password is the right place for the token of another registry's client`()
            throws
        {
            let folder = try TemporaryFolder()
            try folder.write("auth", GuardedNode.table("shop", token: "y"))
            let node = try NodeProcess(
                NodeProcess.foreignProtocols
                    + "[auth]\nmode = \"report\"\nfile = \"\(folder.path(of: "auth"))\"")
            let password = ["Authorization: Basic eDp5"]
            #expect(try node.eureka("a").status == 204)
            #expect(try node.send("DELETE", "/eureka/apps/DEMO.APP/a", "", password).status == 200)
            let service = #"{"Name":"demo.app"}"#
            #expect(try node.agent("service/register", service, password).status == 200)
            #expect(node.stop() == .exited(0))
            #expect(!node.child.errors.text.contains("x:TOKEN@node"))
        }
    }
}
