internal import DiscoveryCore
internal import DiscoveryWire

/// All that a store's file holds for this release.
struct Contents {
    /// Nil if nothing was ever written.
    var stored: Transaction?
    /// That of the last transaction; see `WriteStamp`. Releases up to 2.0 leave it as it is.
    var number: Int64 = 0
    var unreadable: [UnreadableRow] = []
}

/// A row that is damaged, or of a later release. Kept in the table `unreadable`.
struct UnreadableRow {
    enum Place {
        case record(key: [UInt8], heard: WallTime?)
        case event(id: Int64)
    }

    let place: Place
    let format: StoreFormat
    let bytes: [UInt8]
    let reason: String
}

/// Reads the tables of one file in any format, and writes those of the current format.
final class Tables {
    let database: Database
    let format: StoreFormat
    private var hasJournal = false
    /// The size of the rows and events that were appended since the last fold.
    private var journalBytes = 0
    /// Nil until the events have been read.
    private var surplus: SurplusEvents?
    private var statements: [String: Statement] = [:]

    /// Nil for a file without tables. Throws for a format of a later release.
    init?(existingIn database: Database) throws(StoreError) {
        var number = try database.integer("PRAGMA user_version")
        if number == 0 {
            if try !database.hasTable("records") { return nil }
            // A dump of SQLite, by which operators salvage a file, leaves the number out.
            let kinds = "SELECT count(*) FROM pragma_table_info('records') WHERE name = 'kind'"
            number = try database.integer(kinds) == 0 ? 1 : 2
        }
        if number == Journal.fileVersion { number = StoreFormat.v2.rawValue }
        guard let format = StoreFormat(rawValue: number) else {
            throw StoreError(
                "the file has store format \(number), and this release reads up to format "
                    + "\(StoreFormat.current.rawValue): run the release that wrote it, "
                    + "or restore a backup of this release")
        }
        guard try database.hasTable("records") else {
            throw StoreError("the file lacks the table records", isCorruption: true)
        }
        (self.database, self.format) = (database, format)
        hasJournal = try database.hasTable("journal")
    }

    /// Adds what a salvaged file may lack, and folds the journal of a killed node. A file of an
    /// earlier format stays as it is.
    func complete() throws(StoreError) {
        guard format == .current else { return }
        try database.run(Self.sideTables)
        try fold()
        if try database.integer("PRAGMA user_version") == format.rawValue { return }
        try database.run("PRAGMA user_version = \(format.rawValue)")
    }

    /// A file without these tables still has all its records.
    private static let sideTables = """
        CREATE TABLE IF NOT EXISTS events (id INTEGER PRIMARY KEY, event BLOB NOT NULL);
        CREATE TABLE IF NOT EXISTS last_write
            (id INTEGER PRIMARY KEY, time INTEGER NOT NULL, missing INTEGER NOT NULL);
        CREATE TABLE IF NOT EXISTS last_number (id INTEGER PRIMARY KEY, number INTEGER NOT NULL);
        CREATE TABLE IF NOT EXISTS label
            (id INTEGER PRIMARY KEY, time INTEGER NOT NULL, cluster BLOB, env BLOB,
             forgotten INTEGER, restored INTEGER, unconfirmed INTEGER)
        """

    init(creatingIn database: Database) throws(StoreError) {
        (self.database, format) = (database, .current)
        // All or nothing: a file with half of the tables could never be used again.
        try database.transaction { () throws(StoreError) in
            try database.run(
                """
                CREATE TABLE records
                    (key BLOB PRIMARY KEY, heard INTEGER, record BLOB NOT NULL,
                     kind INTEGER NOT NULL)
                    WITHOUT ROWID;
                \(Self.sideTables);
                PRAGMA user_version = \(format.rawValue)
                """)
        }
    }

    private var records: String { hasJournal ? Journal.foldedRecords : "records" }

    /// The rows of kinds that this release knows. Other rows are neither read nor changed, so the
    /// later release that wrote them finds them again.
    private func known(in table: String) -> String {
        let kinds = KeyKind.allCases.map { "\($0.rawValue)" }.joined(separator: ", ")
        return format == .v1 ? table : "\(table) WHERE kind IN (\(kinds))"
    }

    // MARK: Reading

    /// The last transaction without its rows and events.
    func head() throws(StoreError) -> Contents {
        // Without a time the instances count as old, but drains and tombstones are not lost.
        var stored = Transaction(time: .epoch)
        let last =
            try database.hasTable("last_write")
            ? database.prepare("SELECT time, missing FROM last_write") : nil
        if let last, try last.step() {
            stored.time = WallTime(last.integer(at: 0) ?? 0)
            stored.missing = Int(last.integer(at: 1) ?? 0)
        } else if try database.integer("SELECT EXISTS (SELECT 1 FROM \(records))") == 0 {
            return Contents()
        }
        try readLabel(into: &stored)
        guard try database.hasTable("last_number") else { return Contents(stored: stored) }
        return Contents(
            stored: stored, number: try database.integer("SELECT number FROM last_number"))
    }

    /// `forCopy`: the file is to be replaced, so rows of unknown kinds count as unreadable.
    /// `takePart` gets the rules and then the instances, so that they are never all in memory.
    func read(
        forCopy: Bool = false, takePart: ((Transaction) -> Void)? = nil
    ) throws(StoreError) -> Contents {
        var contents = try head()
        guard var stored = contents.stored else { return contents }
        var part = stored
        part.isContinued = true
        let sources = takePart == nil ? [forCopy ? records : known(in: records)] : rulesAndInstances
        for source in sources {
            try forEachRow(in: source, unreadable: &contents.unreadable) { row in
                guard let takePart, row.key.isRule || row.record?.state != nil else {
                    return stored.rows.append(row)
                }
                part.rows.append(row)
                if row.key.isRule || part.rows.count < Self.partRowsMax { return }
                takePart(part)
                part.rows = []
            }
        }
        stored.rows += part.rows
        stored.events = try events(unreadable: &contents.unreadable)
        contents.stored = stored
        return contents
    }

    private static let partRowsMax = 1_024

    /// Only for the current format.
    private var rulesAndInstances: [String] {
        let kind = KeyKind.instance.rawValue
        return ["\(known(in: records)) AND kind != \(kind)", "\(records) WHERE kind = \(kind)"]
    }

    /// The label's column `restored`. Release 2.0 reads `cluster` as `singleNode`.
    private enum Origin: Int64 {
        case singleNode = 0
        case backup = 1
        case cluster = 2
    }

    /// An earlier release leaves the label behind when it writes, so the times must agree.
    private func readLabel(into stored: inout Transaction) throws(StoreError) {
        guard try database.hasTable("label") else { return }
        let time = hasJournal ? Journal.labelTime : stored.time.nanoseconds
        let query = try database.prepare(
            "SELECT cluster, env, forgotten, restored, unconfirmed FROM label WHERE time = \(time)")
        guard try query.step() else { return }
        let origin = query.integer(at: 3).flatMap(Origin.init)
        stored.isRestoredBackup = origin == .backup
        stored.label = query.integer(at: 2).map {
            Transaction.Label(
                cluster: String(decoding: query.bytes(at: 0), as: UTF8.self),
                env: String(decoding: query.bytes(at: 1), as: UTF8.self),
                forgottenUntil: RecordVersion($0))
        }
        stored.label?.unconfirmedSince = query.integer(at: 4).map { WallTime($0) }
        stored.label?.hasKnownPeer = origin == .cluster
    }

    private func forEachRow(
        in source: String, unreadable: inout [UnreadableRow],
        _ take: (Transaction.Row) -> Void
    ) throws(StoreError) {
        let query = try database.prepare("SELECT key, heard, record FROM \(source)")
        while try query.step() {
            let (heard, bytes) = (query.integer(at: 1).map(WallTime.init), query.bytes(at: 2))
            do throws(Rejection) {
                // Limits are for new writes. A mistyped limit must not cost stored records.
                let record = try StoredRecord.record(bytes, in: format, .widest)
                take(Transaction.Row(key: record.key, record: record, heard: heard))
            } catch {
                let place = UnreadableRow.Place.record(key: query.bytes(at: 0), heard: heard)
                unreadable.append(
                    UnreadableRow(place: place, format: format, bytes: bytes, reason: error.message)
                )
            }
        }
    }

    private func events(unreadable: inout [UnreadableRow]) throws(StoreError) -> [Event] {
        if try !database.hasTable("events") { return [] }
        var (events, surplus) = ([Event](), SurplusEvents())
        let query = try database.prepare("SELECT id, event FROM events ORDER BY id")
        while try query.step() {
            let bytes = query.bytes(at: 1)
            surplus.lastID = query.integer(at: 0) ?? 0
            do throws(Rejection) {
                guard let event = try StoredEvent.event(bytes, in: format) else { continue }
                events.append(event)
                surplus.note(event)
            } catch {
                let place = UnreadableRow.Place.event(id: surplus.lastID)
                unreadable.append(
                    UnreadableRow(place: place, format: format, bytes: bytes, reason: error.message)
                )
            }
        }
        self.surplus = surplus
        return events
    }

    // MARK: Writing

    /// Fills a new file, which has no journal.
    func fill(with contents: Contents) throws(StoreError) {
        try database.transaction { () throws(StoreError) in
            for row in contents.unreadable { try move(row) }
            guard var stored = contents.stored else { return }
            stored.rows.removeAll { $0.record == nil }
            _ = try write(stored, into: "records", labelTime: stored.time.nanoseconds)
            try write(number: contents.number)
        }
    }

    /// Writes all or nothing. The unreadable rows move to their own table first, so that no write
    /// replaces one. After an error, the file has to be opened again.
    func append(
        _ transaction: Transaction, number: Int64, moving unreadable: [UnreadableRow]
    ) throws(StoreError) {
        precondition(format == .current, "a file of an earlier format is migrated first")
        if journalBytes >= Journal.bytesMax { try fold() }
        try database.transaction { () throws(StoreError) in
            if !hasJournal { try database.run(Journal.creation) }
            for row in unreadable { try move(row) }
            if transaction.startsOver {
                try database.run(
                    "DELETE FROM \(known(in: "records")); DELETE FROM journal; DELETE FROM events")
                surplus = SurplusEvents()
            }
            journalBytes += try write(transaction, into: "journal", labelTime: Journal.labelTime)
            try write(number: number)
        }
        hasJournal = true
    }

    /// Leaves a plain file of the current format, without its surplus of old events.
    func fold() throws(StoreError) {
        guard hasJournal else { return }
        try database.transaction { () throws(StoreError) in
            let deletion = try statement("DELETE FROM events WHERE id = ?")
            for id in surplus?.take() ?? [] {
                deletion.bind(id, at: 1)
                try deletion.run()
            }
            try database.run(Journal.fold)
        }
        (hasJournal, journalBytes) = (false, 0)
    }

    /// Returns the size of the rows and events.
    private func write(
        _ transaction: Transaction, into table: String, labelTime: Int64
    ) throws(StoreError) -> Int {
        let size = try write(transaction.rows, into: table) + write(transaction.events)
        let insertion = try statement("REPLACE INTO last_write VALUES (1, ?, ?)")
        insertion.bind(transaction.time.nanoseconds, at: 1)
        insertion.bind(Int64(transaction.missing), at: 2)
        try insertion.run()
        try writeLabel(of: transaction, time: labelTime)
        return size
    }

    private func write(number: Int64) throws(StoreError) {
        let insertion = try statement("REPLACE INTO last_number VALUES (1, ?)")
        insertion.bind(number, at: 1)
        try insertion.run()
    }

    private func writeLabel(of transaction: Transaction, time: Int64) throws(StoreError) {
        // Unlike REPLACE, an update that changes nothing writes no page.
        let insertion = try statement(
            """
            INSERT INTO label VALUES (1, ?1, ?2, ?3, ?4, ?5, ?6) ON CONFLICT DO UPDATE
            SET (time, cluster, env, forgotten, restored, unconfirmed) = (?1, ?2, ?3, ?4, ?5, ?6)
            """)
        insertion.bind(time, at: 1)
        insertion.bind(Array((transaction.label?.cluster ?? "").utf8), at: 2)
        insertion.bind(Array((transaction.label?.env ?? "").utf8), at: 3)
        insertion.bind(transaction.label?.forgottenUntil.rawValue, at: 4)
        let own: Origin = transaction.label?.hasKnownPeer == true ? .cluster : .singleNode
        insertion.bind((transaction.isRestoredBackup ? .backup : own).rawValue, at: 5)
        insertion.bind(transaction.label?.unconfirmedSince?.nanoseconds, at: 6)
        try insertion.run()
    }

    private func write(_ rows: [Transaction.Row], into table: String) throws(StoreError) -> Int {
        let insertion = try statement(
            "REPLACE INTO \(table) (key, heard, record, kind) VALUES (?, ?, ?, ?)")
        var size = 0
        for row in rows {
            insertion.bind(row.heard?.nanoseconds, at: 2)
            insertion.bind(Int64(KeyKind(of: row.key).rawValue), at: 4)
            let bytes = row.record.map(StoredRecord.bytes)
            size += Journal.rowBytes + row.key.packed.count + (bytes?.count ?? 0)
            try insertion.lend(row.key.packed, at: 1) { () throws(StoreError) in
                guard let bytes else { return try insertion.run() }
                try insertion.lend(bytes, at: 3, to: insertion.run)
            }
        }
        return size
    }

    private func write(_ events: [Event]) throws(StoreError) -> Int {
        var (size, unreadable) = (0, [UnreadableRow]())
        if surplus == nil { _ = try self.events(unreadable: &unreadable) }
        let insertion = try statement("INSERT INTO events (event, id) VALUES (?, ?)")
        for event in events {
            surplus?.lastID += 1
            surplus?.note(event)
            insertion.bind(surplus?.lastID, at: 2)
            let bytes = StoredEvent.bytes(of: event)
            size += bytes.count
            try insertion.lend(bytes, at: 1, to: insertion.run)
        }
        return size
    }

    /// Prepares the statement only once.
    private func statement(_ sql: String) throws(StoreError) -> Statement {
        if let statement = statements[sql] { return statement }
        let statement = try database.prepare(sql)
        statements[sql] = statement
        return statement
    }

    private func move(_ row: UnreadableRow) throws(StoreError) {
        // An operator may drop this table at any time.
        try database.run(
            """
            CREATE TABLE IF NOT EXISTS unreadable
                (key BLOB, heard INTEGER, format INTEGER, bytes BLOB, reason TEXT)
            """)
        let insertion = try database.prepare(
            """
            INSERT INTO unreadable (key, heard, format, bytes, reason)
            VALUES (?, ?, ?, ?, CAST(? AS TEXT))
            """)
        switch row.place {
        case .record(let key, let heard):
            insertion.bind(key, at: 1)
            insertion.bind(heard?.nanoseconds, at: 2)
            let deletion = try database.prepare("DELETE FROM records WHERE key = ?")
            deletion.bind(key, at: 1)
            try deletion.run()
        case .event(let id): try database.run("DELETE FROM events WHERE id = \(id)")
        }
        insertion.bind(row.format.rawValue, at: 3)
        insertion.bind(row.bytes, at: 4)
        insertion.bind(Array(row.reason.utf8), at: 5)
        try insertion.run()
    }
}

extension Database {
    fileprivate func hasTable(_ name: String) throws(StoreError) -> Bool {
        try integer("SELECT count(*) FROM sqlite_master WHERE name = '\(name)'") > 0
    }
}
