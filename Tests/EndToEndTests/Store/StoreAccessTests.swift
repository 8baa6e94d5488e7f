import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// A healthy store that the node cannot use for a while.
    @Suite struct StoreAccessTests {
        private let folder: TemporaryFolder

        init() throws { folder = try TemporaryFolder() }

        /// The modes of files hold for this node, also if root starts it.
        private func start() throws -> NodeProcess {
            let bound = ["/usr/bin/setpriv", "--bounding-set", "-dac_override,-dac_read_search"]
            return try NodeProcess(
                flags: ["--store", folder.path], launcher: geteuid() == 0 ? bound : [])
        }

        private func fill(endingBy signal: Int32) throws {
            let node = try start()
            for host in ["h1", "h2"] { #expect(try node.register(host).code == 0) }
            #expect(try node.drain("h2"))
            try node.waitUntilSaved()
            #expect(node.stop(signal) != .none)
        }

        private func setMode(_ mode: Int, of name: String) throws {
            try FileManager.default.setAttributes(
                [.posixPermissions: mode], ofItemAtPath: folder.path(of: name))
        }

        /// Gives the node a write, lets `mend` end the trouble, and expects that nothing is lost.
        private func expectRecovery(of node: NodeProcess, mend: () throws -> Void) throws {
            #expect(try node.register("h3").code == 0)
            #expect(try eventually { try node.metric("discovery_store_working") == 0 })
            let check = try Command.run(["upgrade-check"], node)
            #expect(check.code == 1 && check.errors.contains("cannot write its store"))
            try mend()
            try node.waitUntilSaved(within: 25)
            #expect(try node.upHosts == ["h1", "h3"] && node.drainedHosts == ["h2"])
            #expect(node.stop(SIGKILL) != .none)
            let next = try start()
            #expect(try next.upHosts == ["h1", "h3"] && next.hostnames() == ["h1", "h2", "h3"])
            let names = try FileManager.default.contentsOfDirectory(atPath: folder.path)
            #expect(!names.contains { $0.contains("broken") })
        }

        /// A folder without the right to write takes no new file, like a disk without inodes.
        @Test(arguments: [
            ("registry.db", 0o444, SIGTERM), ("registry.db", 0o444, SIGKILL),
            (".", 0o555, SIGTERM), ("lock", 0o444, SIGTERM),
        ])
        func `a store that can only be read is there at the first response`(
            name: String, mode: Int, signal: Int32
        ) throws {
            try fill(endingBy: signal)
            try setMode(mode, of: name)
            let node = try start()
            #expect(try node.hostnames() == ["h1", "h2"] && node.drainedHosts == ["h2"])
            try expectRecovery(of: node) { try setMode(0o755, of: name) }
        }

        @Test func `a store that cannot be read is left alone, and merged once it can`() throws {
            try fill(endingBy: SIGTERM)
            try setMode(0, of: "registry.db")
            let node = try start()
            #expect(try node.hostnames() == [])
            #expect(
                eventually { node.child.errors.text.contains("registry.db: Permission denied") })
            try expectRecovery(of: node) { try setMode(0o644, of: "registry.db") }
        }

        @Test func `a store of a later format is left alone, and the node serves`() throws {
            try fill(endingBy: SIGTERM)
            let file = folder.url.appending(path: "registry.db")
            var bytes = try Data(contentsOf: file)
            // This byte of the header belongs to the number that PRAGMA user_version shows.
            bytes[63] = 9
            try bytes.write(to: file)
            let node = try start()
            #expect(eventually { node.child.errors.text.contains("the file has store format 9") })
            #expect(try node.register("h3").code == 0)
            #expect(try !node.drain("h3"))
            #expect(node.stop(within: 8) == .exited(1))
            #expect(node.child.errors.lines.last?.hasSuffix("writes=2") == true)
            #expect(try Data(contentsOf: file) == bytes)
        }
    }
}
