import DiscoveryClient
import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

#if Integrations
import AsyncHTTPClient
import NIOCore
import NIOHTTP1
#endif

extension ClientIntegrationTests {
    /// gzip and deltas.
    @Suite(.serialized) struct LargeListTests {
        #if Integrations
        @Test func `the shared client of AsyncHTTPClient takes a list that compresses very well`()
            async throws
        {
            let node = try NodeProcess()
            try node.registerPadded(200)
            let target = "/discovery/polls?env=dev&appid=demo.app&latest_timestamp=0"
            let request = HTTPClientRequest(url: "http://127.0.0.1:\(node.port)\(target)")
            let response = try await AsyncHTTPClient.HTTPClient.shared.execute(
                request, timeout: .seconds(20))
            let body = try await response.body.collect(upTo: 1 << 22)
            #expect(response.headers["Vary"] == ["Accept-Encoding"])
            #expect(try node.get(target).header("Vary") == "Accept-Encoding")
            #expect(try Array(body.readableBytesView) == node.get(target).body)
        }
        #endif

        @Test func `the library takes a list that compresses very well`() async throws {
            let node = try NodeProcess()
            try node.registerPadded(200)
            let client = try RegistryClient(
                ClientConfiguration(
                    nodes: ["127.0.0.1:\(node.port)"], env: NodeProcess.env, zone: NodeProcess.zone)
            )
            let running = Task { await client.run() }
            defer { running.cancel() }
            _ = try await client.picker(for: "demo.app", within: .seconds(20))
            #expect(await client.snapshot(of: "demo.app")?.instances.count == 200)
        }

        @Test func `the library and watch get a change without the list`() async throws {
            let node = try NodeProcess()
            try node.registerPadded(50)
            let proxy = try TCPProxy(to: node.port)
            var configuration = ClientConfiguration(
                nodes: [proxy.address], env: NodeProcess.env, zone: NodeProcess.zone, hostname: "c")
            configuration.gracePeriod = .zero
            let client = try RegistryClient(configuration)
            let running = Task { await client.run() }
            defer { running.cancel() }
            let watch = try Command.start(
                ["watch", "demo.app", "--env", "dev", "--json", "--server", proxy.address])
            func expect(_ count: Int) async throws {
                #expect(
                    try await eventuallyAsync {
                        let printed = watch.output.text.split(separator: "\n").last ?? ""
                        return await client.snapshot(of: "demo.app")?.instances.count == count
                            && printed.ranges(of: "\"hostname\"").count == count
                    })
            }
            _ = await client.picker(for: "demo.app")
            try await expect(50)
            #expect(try node.holds(2))
            let before = proxy.responseBytes
            #expect(try node.register("new").code == 0)
            try await expect(51)
            #expect(try node.cancel("h7").code == 0)
            try await expect(50)
            #expect((1..<4_000).contains(proxy.responseBytes - before))
        }
    }
}
