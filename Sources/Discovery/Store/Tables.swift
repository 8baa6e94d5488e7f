internal import DiscoveryCore
internal import DiscoveryWire

/// All that a store's file holds for this release.
struct Contents {
    /// Nil if nothing was ever written.
    var stored: Transaction?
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
struct Tables {
    let database: Database
    let format: StoreFormat

    /// Nil for a file without tables. Throws for a format of a later release.
    init?(existingIn database: Database) throws(StoreError) {
        var number = try database.integer("PRAGMA user_version")
        if number == 0 {
            if try !database.hasTable("records") { return nil }
            // A dump of SQLite, by which operators salvage a file, leaves the number out.
            let kinds = "SELECT count(*) FROM pragma_table_info('records') WHERE name = 'kind'"
            number = try database.integer(kinds) == 0 ? 1 : 2
        }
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
    }

    /// Adds what a salvaged file may lack. A file of an earlier format stays as it is.
    func complete() throws(StoreError) {
        guard format == .current else { return }
        try database.run(Self.sideTables)
        if try database.integer("PRAGMA user_version") != 0 { return }
        try database.run("PRAGMA user_version = \(format.rawValue)")
    }

    /// A file without these tables still has all its records.
    private static let sideTables = """
        CREATE TABLE IF NOT EXISTS events (id INTEGER PRIMARY KEY, event BLOB NOT NULL);
        CREATE TABLE IF NOT EXISTS last_write
            (id INTEGER PRIMARY KEY, time INTEGER NOT NULL, missing INTEGER NOT NULL);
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

    /// The rows of kinds that this release knows. Other rows are neither read nor changed, so the
    /// later release that wrote them finds them again.
    private var knownRecords: String {
        let kinds = KeyKind.allCases.map { "\($0.rawValue)" }.joined(separator: ", ")
        return format == .v1 ? "records" : "records WHERE kind IN (\(kinds))"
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
        } else if try database.integer("SELECT EXISTS (SELECT 1 FROM records)") == 0 {
            return Contents()
        }
        try readLabel(into: &stored)
        return Contents(stored: stored)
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
        let sources = takePart == nil ? [forCopy ? "records" : knownRecords] : rulesAndInstances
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
        return ["\(knownRecords) AND kind != \(kind)", "records WHERE kind = \(kind)"]
    }

    /// An earlier release leaves the label behind when it writes, so the times must agree.
    private func readLabel(into stored: inout Transaction) throws(StoreError) {
        guard try database.hasTable("label") else { return }
        let query = try database.prepare(
            "SELECT cluster, env, forgotten, restored, unconfirmed FROM label "
                + "WHERE time = \(stored.time.nanoseconds)")
        guard try query.step() else { return }
        stored.isRestoredBackup = query.integer(at: 3) == 1
        stored.label = query.integer(at: 2).map {
            Transaction.Label(
                cluster: String(decoding: query.bytes(at: 0), as: UTF8.self),
                env: String(decoding: query.bytes(at: 1), as: UTF8.self),
                forgottenUntil: RecordVersion($0))
        }
        stored.label?.unconfirmedSince = query.integer(at: 4).map { WallTime($0) }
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
        var events: [Event] = []
        let query = try database.prepare("SELECT id, event FROM events ORDER BY id")
        while try query.step() {
            let bytes = query.bytes(at: 1)
            do throws(Rejection) {
                if let event = try StoredEvent.event(bytes, in: format) { events.append(event) }
            } catch {
                let place = UnreadableRow.Place.event(id: query.integer(at: 0) ?? 0)
                unreadable.append(
                    UnreadableRow(place: place, format: format, bytes: bytes, reason: error.message)
                )
            }
        }
        return events
    }

    // MARK: Writing

    /// Writes all or nothing. The unreadable rows move to their own table first, so that no write
    /// replaces one.
    func write(_ transaction: Transaction?, moving unreadable: [UnreadableRow]) throws(StoreError) {
        precondition(format == .current, "a file of an earlier format is migrated first")
        try database.transaction { () throws(StoreError) in
            for row in unreadable { try move(row) }
            guard let transaction else { return }
            if transaction.startsOver {
                try database.run("DELETE FROM \(knownRecords); DELETE FROM events")
            }
            try write(transaction.rows)
            try write(transaction.events)
            let (time, missing) = (transaction.time, transaction.missing)
            try database.run("REPLACE INTO last_write VALUES (1, \(time.nanoseconds), \(missing))")
            try writeLabel(of: transaction)
        }
    }

    private func writeLabel(of transaction: Transaction) throws(StoreError) {
        let insertion = try database.prepare("REPLACE INTO label VALUES (1, ?, ?, ?, ?, ?, ?)")
        insertion.bind(transaction.time.nanoseconds, at: 1)
        insertion.bind(Array((transaction.label?.cluster ?? "").utf8), at: 2)
        insertion.bind(Array((transaction.label?.env ?? "").utf8), at: 3)
        insertion.bind(transaction.label?.forgottenUntil.rawValue, at: 4)
        insertion.bind(transaction.isRestoredBackup ? 1 : 0, at: 5)
        insertion.bind(transaction.label?.unconfirmedSince?.nanoseconds, at: 6)
        try insertion.run()
    }

    private func write(_ rows: [Transaction.Row]) throws(StoreError) {
        if rows.isEmpty { return }
        let insertion = try database.prepare(
            "REPLACE INTO records (key, heard, record, kind) VALUES (?, ?, ?, ?)")
        let deletion = try database.prepare(Self.recordDeletion)
        for row in rows {
            guard let record = row.record else {
                deletion.bind(row.key.packed, at: 1)
                try deletion.run()
                continue
            }
            insertion.bind(row.heard?.nanoseconds, at: 2)
            insertion.bind(Int64(KeyKind(of: row.key).rawValue), at: 4)
            let bytes = StoredRecord.bytes(of: record)
            try insertion.lend(row.key.packed, at: 1) { () throws(StoreError) in
                try insertion.lend(bytes, at: 3, to: insertion.run)
            }
        }
    }

    private static let recordDeletion = "DELETE FROM records WHERE key = ?"

    /// Adds the events, and drops the oldest ones if there are too many.
    private func write(_ events: [Event]) throws(StoreError) {
        if events.isEmpty { return }
        let insertion = try database.prepare("INSERT INTO events (event) VALUES (?)")
        for event in events {
            try insertion.lend(StoredEvent.bytes(of: event), at: 1, to: insertion.run)
        }
        let surplus = "(SELECT max(id) FROM events) - \(Event.countMax)"
        try database.run("DELETE FROM events WHERE id <= \(surplus)")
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
            let deletion = try database.prepare(Self.recordDeletion)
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
