import DiscoveryClient
import TestSupport
import Testing

@testable import ProcessSupport

#if Integrations
import AsyncHTTPClient
#endif

extension ClientIntegrationTests {
    /// Where the library's token goes, and what it allows.
    @Suite(.serialized) struct TokenTests {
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

        #if Integrations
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
        #else
        @Test func `a token that ends in a line break gives its rights`() async throws {
            let (folder, token) = (try TemporaryFolder(), "0123456789abcdef")
            try folder.write("auth", "")
            let node = try NodeProcess(
                "[cluster]\ntoken = \"\(token)\"\n"
                    + "[auth]\nmode = \"enforce\"\nfile = \"\(folder.path(of: "auth"))\"")
            let client = try RegistryClient(
                configuration("127.0.0.1:\(node.port)", token: token + "\n"))
            try await run(client) { try !node.hostnames().isEmpty }
        }
        #endif

        @Test func `a token of two lines is refused, and not shown`() throws {
            let error = #expect(throws: DiscoveryError.self) {
                try RegistryClient(configuration("h:1", token: "secret\nmore"))
            }
            #expect("\(error.map { "\($0)" } ?? "secret")".contains("secret") == false)
        }

        #if Integrations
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
        #else
        @Test(arguments: [301, 302, 303, 307, 308])
        func `a redirect takes no token elsewhere`(status: Int) async throws {
            let (node, stranger) = (try CheckedService(), try CheckedService())
            node.answer(
                "HTTP/1.1 \(status) X\r\nLocation: \(stranger.url)/\r\nContent-Length: 0\r\n"
                    + "Connection: close\r\n\r\n")
            let client = try RegistryClient(
                configuration("127.0.0.1:\(node.port)", token: "secret"))
            try await run(client) { node.requests.count >= 3 }
            #expect(node.requests.allSatisfy { $0.contains("secret") })
            #expect(stranger.requests.isEmpty)
        }
        #endif

        /// Defect: both sent their token only with writes, so they saw nothing.
        @Test func `a command and a Swift program with a token may read`() async throws {
            let folder = try TemporaryFolder()
            let made = try Command.run(
                ["token", "new", "shop", "--write", "dev/demo.*", "--read", "dev/*"])
            let token = String(try #require(made.errors.split(separator: "\n").last))
            try folder.write("auth.toml", made.output)
            let node = try NodeProcess(
                "[cluster]\ntoken = \"0123456789abcdef\"\n"
                    + "[auth]\nmode = \"enforce\"\nfile = \"\(folder.path(of: "auth.toml"))\"")
            let register = ["register", "demo.app", "a", "--addr", "http://10.0.0.1:80"]
            #expect(try Command.run(register + Command.place, node, token: token).code == 0)
            let fetch = ["fetch", "demo.app", "--env", "dev"]
            #expect(try Command.run(fetch, node).code == 2)
            #expect(try Command.run(fetch, node, token: token).code == 0)
            var configuration = ClientConfiguration(
                nodes: ["127.0.0.1:\(node.port)"], env: "dev", zone: "sh001")
            configuration.token = token
            let client = try RegistryClient(configuration)
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { await client.run() }
                let picker = try await client.picker(for: "demo.app", within: .seconds(10))
                #expect(picker.pick()?.url == "http://10.0.0.1:80")
                group.cancelAll()
            }
        }
    }
}
