import DiscoveryCore
import DiscoveryStore
import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Nodes that start from a store which is old, or of another cluster.
    @Suite struct OldStoreTests {
        private let folder: TemporaryFolder
        private var store: String { folder.path(of: "store") }
        private let permanent = [("metadata", #"{"discovery.lease":"permanent"}"#)]

        init() throws { folder = try TemporaryFolder() }

        private func settings(seed: String? = nil, name: String = "") -> String {
            "nodes = [\(seed.map { "\"\($0)\"" } ?? "")]\ncluster.name = \"\(name)\"\n"
                + "store.folder = \"\(store)\"\nconsul.enabled = true\n"
        }

        /// Leaves a store with the instance `old`, which was last written so many days ago.
        private func makeStore(days: Int, name: String = "", isUnconfirmed: Bool = false) throws {
            let node = try NodeProcess(settings(name: name))
            #expect(try node.register("old", permanent).code == 0)
            #expect(node.stop() == .exited(0))
            let file = try Store(folder: store) { _ in }
            var last = try #require(try file.load())
            let time = last.time - days * TimeSpan.day
            if isUnconfirmed { last.label?.unconfirmedSince = time } else { last.time = time }
            _ = try file.write(last)
        }

        /// A node with the instance `db`, which has forgotten all removals until now.
        private func startForgetfulPeer() throws -> NodeProcess {
            let path = folder.path(of: "peer")
            let settings = "store.folder = \"\(path)\"\n"
            let first = try NodeProcess(settings)
            #expect(try first.register("db", permanent).code == 0 && first.stop() == .exited(0))
            do {
                let file = try Store(folder: path) { _ in }
                var last = try #require(try file.load())
                last.label = .init(cluster: "", env: "dev", forgottenUntil: .init(at: last.time))
                last.missing = 0
                _ = try file.write(last)
            }
            return try NodeProcess(settings)
        }

        private func has(_ node: NodeProcess, _ kind: String) throws -> Bool {
            try node.problems().contains { $0.hasPrefix(kind) }
        }

        @Test func `a store of another cluster stops the start, until it is restored`() throws {
            try makeStore(days: 0, name: "staging")
            let refused = try NodeProcess(settings(name: "prod"), admin: "", waits: false)
            #expect(refused.child.waitForEnd(within: 20) == .exited(1))
            let restore = "discovery restore \(store)/registry.db --store \(store)"
            #expect(eventually { refused.child.errors.text.contains(restore) })
            #expect(refused.child.errors.text.contains("delete the folder"))
            let words = restore.split(separator: " ").dropFirst().map(String.init)
            #expect(try Command.run(words).code == 0)
            #expect(try NodeProcess(settings(name: "prod")).hostnames() == ["old"])
        }

        @Test func `a new name in the file is a problem before it stops a start`() throws {
            let node = try NodeProcess(settings(name: "staging"))
            try node.change(settings: settings(name: "prod"))
            #expect(try eventually(within: 20) { try has(node, "cannot_start") })
            try node.change(settings: settings())
            #expect(try eventually(within: 20) { try !has(node, "cannot_start") })
        }

        @Test func `a node that runs alone never waits`() throws {
            try makeStore(days: 40)
            #expect(try NodeProcess(settings()).hostnames() == ["old"])
        }

        @Test func `a node with an old store waits for its seed, until a reload drops it`() throws {
            try makeStore(days: 8)
            let (dead, own) = (try ReservedPort(), try ReservedPort())
            let node = try NodeProcess(
                settings(seed: dead.address), flags: ["--listen", own.address], waits: false)
            #expect(eventually(within: 20) { node.child.errors.text.contains("waits for its") })
            let client = try HTTPClient(port: own.number)
            let fetch = HTTPRequest.get(NodeProcess.fetch("demo.app"))
            #expect(try client.exchange(fetch).code == -500)
            for path in ["catalog/services", "agent/services", "status/leader"] {
                #expect(try client.exchange(HTTPRequest.get("/v1/\(path)")).status == 503)
            }
            #expect(try node.adminPage("/livez").status == 200)
            #expect(try node.adminPage("/readyz").status == 503)
            #expect(try node.adminPage("/metrics").text.contains("store_waiting"))
            let status = try Command.run(["status", "--server", own.address])
            #expect(status.code == 1 && status.output.contains("waits for \(dead.address)"))
            #expect(try node.adminPage("/ui/overview").text.contains("store_waiting"))
            let forward = try ForwarderProcess(to: [own.address])
            let agent = try HTTPClient(port: forward.port)
            let renewal = HTTPRequest.post("/discovery/renew", Form.key("old"))
            #expect(try eventually(within: 20) { try agent.exchange(renewal).code == 0 })
            withExtendedLifetime(forward) {}
            _ = try node.reload(settings())
            try node.waitUntilListening()
            #expect(try node.hostnames() == ["old"])
        }

        @Test(arguments: [false, true])
        func `an outdated store is kept whole, and is a problem until it is deleted`(
            isUnconfirmed: Bool
        ) throws {
            try makeStore(days: 2, isUnconfirmed: isUnconfirmed)
            let peer = try startForgetfulPeer()
            let node = try NodeProcess(settings(seed: "127.0.0.1:\(peer.port)"))
            #expect(try node.hostnames() == ["db"] && peer.hostnames() == ["db"])
            #expect(try eventually(within: 40) { try !has(node, "store_lost") })
            #expect(try has(node, "store_set_aside"))
            let (kept, other) = (store + "/registry.outdated.db", folder.path(of: "other"))
            try FileManager.default.moveItem(atPath: kept, toPath: folder.path(of: "kept"))
            #expect(try eventually(within: 20) { try !has(node, "store_set_aside") })
            let restored = try Command.run(["restore", folder.path(of: "kept"), "--store", other])
            #expect(restored.output.contains("1 instance"))
        }
    }
}
