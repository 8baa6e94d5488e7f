import DiscoveryCore
import DiscoveryWire
import Foundation
import TestSupport
import Testing

@testable import DiscoveryStore
@testable import ProcessSupport

extension SideBySideTests {
    /// Stores of every format, each beside the responses of the node that wrote it. Release 1.0.0
    /// wrote format1/. A new format adds a folder, and no folder is ever written again.
    @Suite struct StoreFixtureTests {
        private let folder: TemporaryFolder

        init() throws { folder = try TemporaryFolder() }

        private func install(_ format: StoreFormat) throws {
            try Self.install("format\(format.rawValue)/store.db", in: folder)
        }

        /// Puts the fixture into the folder, as if its node had stopped a moment ago.
        static func install(_ name: String, in folder: TemporaryFolder) throws {
            let path = folder.path(of: "registry.db")
            try FileManager.default.copyItem(atPath: Released.fixture(name).path, toPath: path)
            let now = Int(Date().timeIntervalSince1970) * 1_000_000_000
            let database = try Database(writing: path)
            func has(_ table: String) throws -> Bool {
                try database.integer("SELECT count(*) FROM sqlite_master WHERE name = '\(table)'")
                    > 0
            }
            let hasJournal = try has("journal")
            if hasJournal {
                try database.run(
                    "UPDATE journal SET heard = heard + \(now) - (SELECT time FROM last_write)")
            }
            try database.run(
                """
                UPDATE records SET heard = heard + \(now) - (SELECT time FROM last_write);
                UPDATE last_write SET time = \(now)
                """)
            // Without a journal, a label counts only if it has the time of the last write.
            if try has("label"), !hasJournal {
                try database.run("UPDATE label SET time = \(now)")
            }
        }

        private func expectWhole(_ format: StoreFormat) throws {
            let node = try NodeProcess(flags: ["--store", folder.path])
            let file = Released.fixture("format\(format.rawValue)/store.json")
            let recorded = try String(contentsOf: file, encoding: .utf8)
            /// Leaves out the times that count from the start of the node.
            func timeless(_ text: String) -> String {
                text.replacing(/"(renew|begin|end)_timestamp":[0-9]+/, with: "")
                    .replacing(/},"latest_timestamp":[0-9]+/, with: "}")
            }
            for target in ["fetch?status=3&", "drains?", "why?"] {
                let reply = try node.get("/discovery/\(target)env=dev&appid=demo.app")
                #expect(try reply.code == 0)
                #expect(timeless(recorded).contains(timeless(reply.text)), "\(reply.text)")
            }
            #expect(try node.drainedHosts == ["absent", "drained"])
            // The tombstone refuses a registration that is older than its deregistration.
            let old = [("replication", "true"), ("dirty_timestamp", "1")]
            _ = try node.register("cancelled", old)
            #expect(try node.upHosts == ["plain", "rich", "undrained", "far"])
            #expect(try node.metric("discovery_store_failures_total") == 0)
            #expect(node.stop() == .exited(0))

            let stored = try StoreFile.read(folder.path(of: "registry.db"))
            let records = stored.contents.stored?.rows.compactMap(\.record) ?? []
            #expect(stored.format == .current && records.count == 11)
            #expect(records.count { $0.kind == .evicted } == 1)
            #expect(records.count { $0.drain?.isEnd == true } == 1)
        }

        @Test(arguments: StoreFormat.allCases)
        func `a stored file opens whole, also a second time`(format: StoreFormat) throws {
            try install(format)
            for _ in 0..<2 { try expectWhole(format) }
        }

        @Test func `a migration keeps the former file as it was`() throws {
            try install(.v1)
            let before = try Data(contentsOf: folder.url.appending(path: "registry.db"))
            try expectWhole(.v1)
            #expect(
                try Data(contentsOf: folder.url.appending(path: "registry.format1.db")) == before)
        }
    }
}
