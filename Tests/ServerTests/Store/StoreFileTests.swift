import CDiscoverySQLite
import DiscoveryCore
import DiscoveryWire
import Foundation
import TestSupport
import Testing

@testable import DiscoveryStore

/// What a store does with rows and files that it cannot read.
@Suite final class StoreFileTests {
    private let folder: TemporaryFolder
    private var notes: [Store.Note] = []
    private var file: String { folder.path(of: "registry.db") }

    init() throws { folder = try TemporaryFolder() }

    private func open() throws -> Store { try Store(folder: folder.path) { self.notes.append($0) } }

    /// An instance for each count, with so many addresses.
    private func transaction(_ counts: Int...) throws -> Transaction {
        let rows = try counts.map { count in
            let key = InstanceKey(
                env: [101], appid: [97], zone: [122], hostname: Array("\(count)".utf8))
            let addrs = (0..<count).map { Array("a\($0)".utf8) }
            let content = InstanceContent(region: [], version: [], addrs: addrs, metadata: [])
            let state = Record.State(
                content: try #require(content), status: .up, registered: 1, upSince: 1)
            let record = Record(key: try #require(key), version: 1, kind: .instance(state))
            return Transaction.Row(key: record.key, record: record, heard: nil)
        }
        return Transaction(time: 5, rows: rows)
    }

    private func create(_ format: StoreFormat, _ stored: Transaction, then sql: String = "") throws
    {
        switch format {
        case .v1: try Database(writing: file).run(format1(stored))
        case .v2: try StoreFile.create(file, Contents(stored: stored))
        }
        try Database(writing: file).run(sql)
    }

    /// The SQL that makes a file of format 1 with the instances of `transaction`.
    private func format1(_ stored: Transaction) throws -> String {
        func bigEndian(_ number: some FixedWidthInteger) -> [UInt8] {
            stride(from: number.bitWidth - 8, through: 0, by: -8).map {
                UInt8(truncatingIfNeeded: number >> $0)
            }
        }
        func blob(_ bytes: [UInt8]) -> String {
            "x'\(bytes.map { String(Int($0) + 256, radix: 16).dropFirst() }.joined())'"
        }
        let rows = try stored.rows.map { row in
            let content = try #require(row.record?.state).content.packed
            let (zero, one) = (bigEndian(0 as Int64), bigEndian(1 as Int64))
            // The version, the age, no origin, status 1, and the times of the instance.
            let fields = [one, zero, [0, 1], one, one, bigEndian(UInt32(content.count))]
            let record: [UInt8] = [1] + row.key.packed + fields.joined() + content
            let checksum = bigEndian(ByteHash.common.wide(record.span))
            return "(\(blob(row.key.packed)), NULL, \(blob(checksum + record)))"
        }
        return """
            CREATE TABLE records (key BLOB PRIMARY KEY, heard INTEGER, record BLOB NOT NULL);
            CREATE TABLE events (id INTEGER PRIMARY KEY, event BLOB NOT NULL);
            CREATE TABLE last_write (id INTEGER PRIMARY KEY, time INTEGER, missing INTEGER);
            INSERT INTO records VALUES \(rows.joined(separator: ", "));
            INSERT INTO last_write VALUES (1, 5, 0);
            PRAGMA user_version = 1
            """
    }

    private func column(_ sql: String) throws -> [[UInt8]] {
        let query = try Database(reading: file).prepare(sql)
        var values: [[UInt8]] = []
        while try query.step() { values.append(query.bytes(at: 0)) }
        return values
    }

    private var names: [String] {
        get throws { try FileManager.default.contentsOfDirectory(atPath: folder.path).sorted() }
    }

    @Test(arguments: StoreFormat.allCases)
    func `damaged rows outlast a write to their key and a new beginning`(format: StoreFormat) throws
    {
        try create(
            format, try transaction(1, 2),
            then: """
                UPDATE records SET record = x'0badf00d' WHERE key = (SELECT min(key) FROM records);
                INSERT INTO events (event) VALUES (x'ff')
                """)
        do {
            let store = try open()
            #expect(try store.load()?.rows.count == 1)
            var again = try transaction(1)
            again.startsOver = true
            #expect(try store.write(again) == .synced)
        }
        #expect(try column("SELECT bytes FROM unreadable") == [[0x0B, 0xAD, 0xF0, 0x0D], [0xFF]])
        #expect(notes.count { "\($0)".contains("left out: 2, the last one because") } == 1)
        notes = []
        #expect(try open().load()?.rows.count == 1 && notes.isEmpty)
    }

    @Test func `a large store comes in parts, and its label lapses if 1.4 writes`() throws {
        var stored = try transaction(1)
        stored.rows = try (0..<2_500).map { number in
            var row = stored.rows[0]
            let name = Array("\(number)".utf8)
            row.key = try #require(
                InstanceKey(env: [101], appid: [97], zone: [122], hostname: name))
            row.record?.key = row.key
            return row
        }
        stored.label = .init(cluster: "shop", env: "dev", forgottenUntil: 3)
        stored.label?.unconfirmedSince = WallTime(2)
        stored.label?.hasKnownPeer = true
        try create(.v2, stored)
        var counts: [Int] = []
        let last = try open().load { counts.append($0.rows.count) }
        #expect(counts == [1_024, 1_024] && last?.rows.count == 452 && last?.label == stored.label)
        try Database(writing: file).run("UPDATE last_write SET time = 6")
        #expect(try open().load()?.label == nil)
    }

    @Test func `a store that was only read is written again once it is deleted`() throws {
        try create(.v2, try transaction(1))
        // No lock can be taken on a folder.
        let lock = folder.path(of: "lock")
        try FileManager.default.createDirectory(atPath: lock, withIntermediateDirectories: false)
        let store = try open()
        #expect(try store.load()?.rows.count == 1)
        for path in [lock, file] { try FileManager.default.removeItem(atPath: path) }
        #expect(try store.write(Transaction(time: 6)) == .emptied)
    }

    @Test func `neither a migration nor a start has a limit for addresses`() throws {
        let stored = try transaction(1, 100)
        try create(.v1, stored)
        #expect(try open().load()?.rows.map(\.record) == stored.rows.map(\.record))
    }

    @Test func `rows and tables of a later release stay as they are`() throws {
        try create(
            .v2, try transaction(1),
            then: """
                ALTER TABLE records ADD COLUMN later INTEGER; CREATE TABLE later AS SELECT x'07';
                INSERT INTO records VALUES (x'01', NULL, x'0badf00d', 77, 1);
                INSERT INTO events (event) VALUES (x'0863')
                """)
        do {
            let store = try open()
            #expect(try store.load()?.rows.count == 1 && notes.isEmpty)
            #expect(try store.write(Transaction(time: 6, startsOver: true)) == .synced)
        }
        #expect(try column("SELECT record FROM records") == [[0x0B, 0xAD, 0xF0, 0x0D]])
        #expect(
            try column("SELECT later FROM records UNION ALL SELECT * FROM later") == [[0x31], [7]])
        #expect(try Backup.restore(file, into: folder.path).unreadableCount == 1)
        #expect(try column("SELECT bytes FROM unreadable") == [[0x0B, 0xAD, 0xF0, 0x0D]])
    }

    @Test(arguments: StoreFormat.allCases)
    func `a file that was loaded from a dump opens whole`(format: StoreFormat) throws {
        try create(format, try transaction(1, 2), then: "PRAGMA user_version = 0")
        #expect(try open().load()?.rows.count == 2)
        #expect(try column("PRAGMA user_version") == [Array("2".utf8)])
    }

    @Test(arguments: StoreFormat.allCases, ["events", "last_write"])
    func `a file that lacks another table keeps its records`(format: StoreFormat, table: String)
        throws
    {
        try create(format, try transaction(1, 2), then: "DROP TABLE \(table)")
        do {
            let store = try open()
            #expect(try store.load()?.rows.count == 2)
            var more = try transaction(3)
            more.startsOver = true
            #expect(try store.write(more) == .synced)
        }
        #expect(try open().load()?.rows.count == 1 && !names.contains("registry.broken.db"))
    }

    @Test func `a file without its records is corrupt`() throws {
        try create(.v2, try transaction(1), then: "DROP TABLE records")
        #expect(try open().load() == nil && names.contains("registry.broken.db"))
    }

    /// Starts the store, and writes one transaction at each time.
    private func run(writingAt times: WallTime...) throws {
        let store = try open()
        _ = try store.load()
        for time in times { #expect(try store.write(Transaction(time: time)) == .synced) }
    }

    private func bytes(of name: String) throws -> Data {
        try Data(contentsOf: folder.url.appending(path: name))
    }

    private var isLost: Bool {
        get throws {
            try run()
            return LossMarker(in: folder.path).exists
        }
    }

    @Test func `a kill before the stamp is no loss, although the clock has gone back`() throws {
        var written = try transaction(1)
        written.label = .init(cluster: "shop", env: "dev", forgottenUntil: 3)
        #expect(try open().write(written) == .synced)
        let stamp = try bytes(of: "last-write")
        written.time = 4
        #expect(try open().write(written) == .synced)
        try stamp.write(to: folder.url.appending(path: "last-write"))
        #expect(try !isLost)
    }

    @Test(arguments: [false, true])
    func `an earlier copy is a loss, whatever its time`(isRestoredBetween: Bool) throws {
        try run(writingAt: 7, 8, 9)
        let earlier = try bytes(of: "registry.db")
        if isRestoredBetween {
            let backup = try TemporaryFolder()
            try Backup.write(try transaction(1), to: backup.path(of: "backup.db"))
            _ = try Backup.restore(backup.path(of: "backup.db"), into: folder.path)
        }
        try run(writingAt: 6)
        #expect(try !isLost)
        try earlier.write(to: URL(filePath: file))
        #expect(try isLost)
    }

    @Test(arguments: [false, true])
    func `the time that 2.0 writes into the stamp is no loss`(hasNumber: Bool) throws {
        try run(writingAt: 5)
        var stamp = try bytes(of: "last-write")
        #expect(stamp.prefix(8) == Data(count: 8), "2.0 takes these bytes for a time")
        stamp.replaceSubrange(0..<8, with: Data(repeating: 0x7F, count: 8))
        if !hasNumber { try Database(writing: file).run("DROP TABLE last_number") }
        try stamp.prefix(hasNumber ? 16 : 8).write(to: folder.url.appending(path: "last-write"))
        #expect(try !isLost)
    }

    /// Leaves the folder as a node does that is killed after a write.
    private func leaveLog() throws {
        let live = try TemporaryFolder()
        let store = try Store(folder: live.path) { _ in }
        #expect(try store.write(try transaction(1, 2, 3)) == .synced)
        try copyFiles(of: live)
        withExtendedLifetime(store) {}
    }

    private func copyFiles(of live: TemporaryFolder) throws {
        for name in ["registry.db", "registry.db-wal"] {
            try FileManager.default.copyItem(
                atPath: live.path(of: name), toPath: folder.path(of: name))
        }
    }

    @Test func `a store drops the events of the app that has most, also after it is opened again`()
        throws
    {
        for (app, count) in [(97, 1), (98, 40_000), (98, 20_000)] as [(UInt8, Int)] {
            let key = try #require(
                InstanceKey(env: [101], appid: [app], zone: [122], hostname: [104]))
            var written = try transaction(1)
            let event = Event(kind: .changed, key: key, version: 1, time: 1)
            written.events = Array(repeating: event, count: count)
            let store = try open()
            _ = try store.load()
            #expect(try store.write(written) == .synced)
        }
        let events = try #require(try open().load()).events
        #expect(events.count == 51_000 && events.first?.app?.packed == [1, 101, 1, 97])
    }

    /// Leaves the folder as a killed node does whose journal changes, deletes and adds rows.
    private func leaveJournal(startingOver: Bool = false) throws -> Transaction {
        let live = try TemporaryFolder()
        try StoreFile.create(live.path(of: "registry.db"), Contents(stored: transaction(1, 2, 3)))
        let store = try Store(folder: live.path) { _ in }
        var (first, last) = (try transaction(2, 3, 4, 5), try transaction(2, 3, 4, 5))
        for index in [0, 1] { first.rows[index].record = nil }
        for index in [0, 3] { last.rows[index].record = nil }
        last.rows[2].heard = 4
        (last.time, last.startsOver) = (7, startingOver)
        last.label = .init(cluster: "shop", env: "dev", forgottenUntil: 3)
        for each in [first, try transaction(6), last] { #expect(try store.write(each) == .synced) }
        try copyFiles(of: live)
        withExtendedLifetime(store) {}
        last.rows = try transaction(1).rows + last.rows[1...2] + transaction(6).rows
        if startingOver { last.rows = Array(last.rows[1...2]) }
        return last
    }

    private func expect(_ stored: Transaction?, equals expected: Transaction) {
        let rows = stored?.rows.sorted { $0.key.packed.lexicographicallyPrecedes($1.key.packed) }
        #expect(rows?.map(\.record) == expected.rows.map(\.record))
        #expect(rows?.map(\.heard) == expected.rows.map(\.heard))
        #expect(stored?.time == expected.time && stored?.label == expected.label)
    }

    private var isPlainFormat2: Bool {
        get throws {
            try column("PRAGMA user_version") == [Array("2".utf8)]
                && column("SELECT name FROM sqlite_master WHERE name = 'journal'").isEmpty
                && column("SELECT time FROM label") == column("SELECT time FROM last_write")
        }
    }

    @Test(arguments: [false, true])
    func `every reader sees the journal of a killed node`(startsOver: Bool) throws {
        let expected = try leaveJournal(startingOver: startsOver)
        #expect(try column("PRAGMA user_version") == [Array("3".utf8)], "1.6 refuses the file")
        expect(try StoreFile.read(file).contents.stored, equals: expected)
        let other = try TemporaryFolder()
        expect(try Backup.restore(file, into: other.path).stored, equals: expected)
        expect(try open().load { _ in }, equals: expected)
        #expect(try isPlainFormat2 && notes.isEmpty)
    }

    @Test func `a journal that was loaded from a dump is read`() throws {
        let expected = try leaveJournal()
        try Database(writing: file).run("PRAGMA user_version = 0")
        expect(try StoreFile.read(file).contents.stored, equals: expected)
        expect(try open().load(), equals: expected)
    }

    @Test func `a damaged row of the journal does not bring back the earlier record`() throws {
        _ = try leaveJournal()
        try Database(writing: file).run("UPDATE journal SET record = x'0bad' WHERE id = 7")
        #expect(try StoreFile.read(file).contents.stored?.rows.count == 3)
        #expect(try open().load()?.rows.count == 3)
        #expect(notes.count { "\($0)".contains("left out: 1") } == 1)
    }

    @Test func `a closed store has no journal`() throws {
        #expect(try open().write(try transaction(1, 2)) == .synced)
        #expect(try isPlainFormat2 && column("SELECT key FROM records").count == 2)
    }

    @Test func `a large journal is folded while the store runs`() throws {
        let live = try TemporaryFolder()
        let store = try Store(folder: live.path) { _ in }
        let large = try transaction(20_000)
        let size = StoredRecord.bytes(of: try #require(large.rows[0].record)).count
        for _ in 0...Journal.bytesMax / size { #expect(try store.write(large) == .synced) }
        #expect(try store.write(try transaction(1)) == .synced)
        try copyFiles(of: live)
        withExtendedLifetime(store) {}
        #expect(try column("SELECT key FROM records") == [large.rows[0].key.packed])
        #expect(try column("SELECT key FROM journal").count <= 2)
        #expect(try open().load()?.rows.count == 2)
    }

    /// SQLite counts its memory for the whole process, so the test has a process of its own.
    @Test func `a fold holds neither the records nor the changed pages in memory`() async {
        await #expect(processExitsWith: .success) {
            let folder = try TemporaryFolder()
            let database = try Database(writing: folder.path(of: "registry.db"))
            _ = try Tables(creatingIn: database)
            try database.run(
                """
                \(Journal.creation);
                WITH numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT 20000)
                INSERT INTO records SELECT CAST(n AS BLOB), NULL, zeroblob(800), 0 FROM numbers;
                INSERT INTO journal SELECT NULL, key, 1, randomblob(800), kind FROM records
                """)
            sqlite3_memory_highwater(1)
            try Tables(existingIn: database)?.fold()
            #expect((1..<6 << 20).contains(sqlite3_memory_highwater(0)))
            #expect(try database.integer("SELECT sum(heard) FROM records") == 20_000)
            withExtendedLifetime(folder) {}
        }
    }

    /// A file and its log cannot be renamed in one step, and a crash between the two loses the log.
    @Test func `a file makes room only with its log written into it`() throws {
        try leaveLog()
        let backup = try TemporaryFolder()
        try Backup.write(try transaction(1), to: backup.path(of: "backup.db"))
        _ = try Backup.restore(backup.path(of: "backup.db"), into: folder.path)
        #expect(try names == ["lock", "registry.db", "registry.replaced.db"])
        let kept = try StoreFile.read(folder.path(of: "registry.replaced.db"))
        #expect(kept.contents.stored?.rows.count == 3)
    }

    @Test func `a restore replaces a store whose log cannot be opened`() throws {
        let backup = try TemporaryFolder()
        try Backup.write(try transaction(1, 2), to: backup.path(of: "backup.db"))
        try leaveLog()
        try FileManager.default.removeItem(atPath: file + "-wal")
        try FileManager.default.createDirectory(
            atPath: file + "-wal", withIntermediateDirectories: false)
        let outcome = try Backup.restore(backup.path(of: "backup.db"), into: folder.path)
        #expect(outcome.kept == "registry.replaced.db")
        #expect(try open().load()?.rows.count == 2)
    }

    @Test func `a restore through a link finds the log`() throws {
        try leaveLog()
        let other = try TemporaryFolder()
        try FileManager.default.createSymbolicLink(
            atPath: other.path(of: "link"), withDestinationPath: file)
        #expect(
            try Backup.restore(other.path(of: "link"), into: other.path).stored?.rows.count == 3)
    }

    @Test func `a second corrupt file does not replace the first`() throws {
        for text in ["first", "second"] {
            try folder.write("registry.db", String(repeating: text, count: 1_000))
            #expect(try open().load() == nil)
        }
        #expect(folder.text("registry.broken.db").hasPrefix("second"))
        #expect(folder.text("registry.broken.2.db").hasPrefix("first"))
    }

    @Test(arguments: ["writing", "written", "renamed"])
    func `a migration that was interrupted is done by the next start`(moment: String) throws {
        let stored = try transaction(1, 2)
        try create(.v1, stored)
        if moment == "writing" {
            try folder.write("registry.new.db.part", "half")
        } else {
            try StoreFile.create(folder.path(of: "registry.new.db"), Contents(stored: stored))
        }
        if moment == "renamed" {
            try Files.rename(file, to: folder.path(of: "registry.format1.db"))
        }
        #expect(try open().load()?.rows.map(\.record) == stored.rows.map(\.record))
        #expect(try names == ["lock", "registry.db", "registry.format1.db"])
        #expect(try StoreFile.read(file).format == .v2)
    }

    @Test func `a migration that fails leaves the file readable, and is tried again`() throws {
        try create(.v1, try transaction(1, 2))
        let obstacle = folder.path(of: "registry.new.db.part")
        try FileManager.default.createDirectory(
            atPath: obstacle, withIntermediateDirectories: false)
        do {
            let store = try open()
            #expect(try store.load()?.rows.count == 2)
            #expect(throws: StoreError.self) { try store.write(try self.transaction(3)) }
            try FileManager.default.removeItem(atPath: obstacle)
            #expect(try store.write(try transaction(3)) == .synced)
        }
        #expect(notes == [.migrated(from: .v1, keptAs: "registry.format1.db")])
        #expect(try open().load()?.rows.count == 3)
    }
}
