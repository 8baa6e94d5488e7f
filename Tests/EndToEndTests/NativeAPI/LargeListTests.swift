import AsyncHTTPClient
import DiscoveryClient
import Foundation
import NIOCore
import NIOHTTP1
import TestSupport
import Testing

extension SideBySideTests {
    /// gzip and deltas, with real clients.
    @Suite(.serialized) struct LargeListTests {
        /// Equal metadata, which compresses very well.
        private func fill(_ node: NodeProcess, _ count: Int, app: String = "demo.app") throws {
            let metadata = #"{"pad":"\#(String(repeating: "x", count: 5_000))"}"#
            for index in 0..<count {
                #expect(
                    try node.register("h\(index)", [("appid", app), ("metadata", metadata)]).code
                        == 0)
            }
        }

        /// Both responses, of one state of the registry. `fetch/all` shows when the node has
        /// renewed its own instance, which it does every 30 s.
        private func responses(to target: String, at node: NodeProcess) throws
            -> (zipped: HTTPReply, plain: HTTPReply)
        {
            var before = try node.get(target)
            for _ in 0..<2 {
                let zipped = try node.get(target, ["Accept-Encoding: gzip"])
                let plain = try node.get(target)
                if plain.body == before.body { return (zipped, plain) }
                before = plain
            }
            throw Failure("the response to \(target) keeps changing")
        }

        /// The large ones are compressed away from the loop.
        @Test(arguments: [10, 100])
        func `a client that offers gzip gets the same bytes in one member`(count: Int) throws {
            let node = try NodeProcess()
            for app in ["demo.app", "other"] { try fill(node, count, app: app) }
            for target in [
                "polls?env=dev&appid=demo.app&latest_timestamp=0", "fetch/all",
                "polls?env=dev&appid=demo.app,none,other&latest_timestamp=0,0,0",
            ] {
                let (zipped, plain) = try responses(to: "/discovery/\(target)", at: node)
                #expect(
                    zipped.header("Content-Encoding") == "gzip"
                        && plain.header("Content-Encoding") == nil)
                #expect(
                    try Gunzip(zipped.body).bytes == plain.body
                        && zipped.body.count < plain.body.count / 10)
            }
        }

        /// Defect: the cursors made the request too long.
        @Test func `watch holds a poll for 200 apps`() throws {
            let node = try NodeProcess()
            let apps = (100..<300).map { "shop.backend.service-\($0)" }
            for app in apps { #expect(try node.register("h", [("appid", app)]).code == 0) }
            let watch = try ClientCommandTests.start(["watch", "--env", "dev"] + apps, node)
            #expect(try node.holds(1) && !watch.errors.text.contains("trying again"))
        }

        @Test func `a small body is never compressed`() throws {
            let node = try NodeProcess()
            try fill(node, 2)
            let reply = try node.get(NodeProcess.fetch("demo.app"), ["Accept-Encoding: gzip"])
            #expect(try reply.header("Content-Encoding") == nil && reply.code == 0)
        }

        @Test func `the shared client of AsyncHTTPClient takes a list that compresses very well`()
            async throws
        {
            let node = try NodeProcess()
            try fill(node, 200)
            let target = "/discovery/polls?env=dev&appid=demo.app&latest_timestamp=0"
            let request = HTTPClientRequest(url: "http://127.0.0.1:\(node.port)\(target)")
            let response = try await AsyncHTTPClient.HTTPClient.shared.execute(
                request, timeout: .seconds(20))
            let body = try await response.body.collect(upTo: 1 << 22)
            #expect(response.headers["Vary"] == ["Accept-Encoding"])
            #expect(try node.get(target).header("Vary") == "Accept-Encoding")
            #expect(try Array(body.readableBytesView) == node.get(target).body)
        }

        @Test func `the library and watch get a change without the list`() async throws {
            let node = try NodeProcess()
            try fill(node, 50)
            let proxy = try TCPProxy(to: node.port)
            var configuration = ClientConfiguration(
                nodes: [proxy.address], env: NodeProcess.env, zone: NodeProcess.zone, hostname: "c")
            configuration.gracePeriod = .zero
            let client = try RegistryClient(configuration)
            let running = Task { await client.run() }
            defer { running.cancel() }
            let watch = try ClientCommandTests.start(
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
