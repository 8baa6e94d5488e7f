import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Nodes that are given no folder for their store.
    @Suite struct DefaultStoreTests {
        private let home: TemporaryFolder
        private let port: ReservedPort

        init() throws { (home, port) = (try TemporaryFolder(), try ReservedPort()) }

        private var variable: String { "XDG_STATE_HOME=\(home.path(of: "state"))" }
        private var store: String {
            home.path(of: "state/discovery/dev@127.0.0.1_\(port.number)")
        }

        private func flags(listen: String?) -> [String] {
            ["--listen", listen ?? port.address, "--advertise", port.address]
        }

        private func start(_ settings: String = "", listen: String? = nil) throws -> NodeProcess {
            try NodeProcess(
                settings + "\n[store]\nfolder = \"\"\n",
                flags: flags(listen: listen),
                launcher: ["/usr/bin/env", variable])
        }

        /// The log of a node that does not start.
        private func refusal(listen: String? = nil) throws -> String {
            let words = ["serve", "--admin", ""] + flags(listen: listen)
            let child = try ChildProcess(
                "/usr/bin/env", [variable, ChildProcess.discovery()] + words + NodeProcess.identity)
            #expect(child.waitForEnd(within: 10) == .exited(1))
            return child.errors.text
        }

        @Test func `a restart keeps the records`() throws {
            let node = try start()
            #expect(node.child.errors.text.contains("store in \(store)\n"))
            #expect(try node.register("h1").code == 0)
            #expect(try node.drain("h1"))
            #expect(try node.reload("[store]\n").contains("no setting has changed"))
            #expect(node.stop() == .exited(0))
            #expect(try start().drainedHosts == ["h1"])
            let parent = try FileManager.default.attributesOfItem(atPath: home.path(of: "state"))
            #expect(parent[.posixPermissions] as? Int == 0o700)
        }

        /// As on two machines that share a home.
        @Test func `a node whose folder is locked is told of --store`() throws {
            try FileManager.default.createDirectory(
                atPath: store, withIntermediateDirectories: true)
            let other = try NodeProcess(flags: ["--store", store])
            let log = try refusal()
            #expect(log.contains("in use by process \(other.child.id)") && log.contains("--store"))
        }

        @Test func `a node on a new address keeps its records, also after a failed start`() throws {
            let (node, everywhere) = (try start(), "0.0.0.0:\(port.number)")
            #expect(try node.register("h1").code == 0)
            #expect(try refusal(listen: everywhere).contains("Address already in use"))
            #expect(node.stop() == .exited(0))
            let moved = try start(listen: everywhere)
            #expect(try moved.hostnames() == ["h1"])
            #expect(moved.child.errors.text.contains("has taken over the store"))
        }

        @Test func `without a usable folder, only a node with seeds serves`() throws {
            // Not even root can make a folder below a file.
            try home.write("state", "")
            #expect(try refusal().contains("give the node a folder with --store"))
            let seed = try NodeProcess()
            defer { withExtendedLifetime(seed) {} }
            let node = try start("nodes = [\"127.0.0.1:\(seed.port)\"]")
            #expect(node.child.errors.text.contains("give the node a folder with --store"))
            #expect(try node.register("h1").code == 0)
            #expect(try node.metric("discovery_store_working") == 0)
            #expect(
                try eventually { try node.get("/discovery/status").text.contains("store_failing") })
        }
    }
}
