internal import CDiscoverySQLite
internal import DiscoveryCore
internal import Glibc

/// A connection to an SQLite database, as far as the store needs one. One thread at a time.
@safe final class Database {
    private let handle: OpaquePointer

    /// Creates the file if need be.
    convenience init(writing path: String) throws(StoreError) {
        // SQLite would make a file that everybody may read, and would fall back to reading.
        close(try Files.open(path))
        try self.init(path, parameters: "mode=rw")
    }

    /// Takes no lock and creates no file, so no other process may write meanwhile.
    convenience init(reading path: String) throws(StoreError) {
        // An immutable file is read without its log, which a killed node leaves behind.
        let hasLog = Files.status("\(Files.resolved(path))-wal")?.st_size ?? 0 > 0
        try self.init(path, parameters: hasLog ? "mode=ro&vfs=unix-none" : "mode=ro&immutable=1")
        try run("PRAGMA locking_mode = EXCLUSIVE")
    }

    private init(_ path: String, parameters: String) throws(StoreError) {
        // Every byte is escaped, so that no part of the path is taken for a parameter.
        let name = Percent.encoded((path.hasPrefix("/") ? path : "./" + path).utf8) { _ in true }
        var handle: OpaquePointer?
        let flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_URI | SQLITE_OPEN_NOMUTEX
        let code = unsafe sqlite3_open_v2("file:\(name)?\(parameters)", &handle, flags, nil)
        guard let opened = unsafe handle else { throw StoreError("SQLite has no memory") }
        unsafe self.handle = opened
        if code != SQLITE_OK { throw failure(code) }
        // A sort must not need room in a temporary folder.
        try run("PRAGMA temp_store = MEMORY")
    }

    deinit { unsafe sqlite3_close(handle) }

    /// Runs statements that answer nothing.
    func run(_ sql: String) throws(StoreError) {
        let code = unsafe sqlite3_exec(handle, sql, nil, nil, nil)
        if code != SQLITE_OK { throw failure(code) }
    }

    func prepare(_ sql: String) throws(StoreError) -> Statement {
        var statement: OpaquePointer?
        let code = unsafe sqlite3_prepare_v2(handle, sql, -1, &statement, nil)
        guard code == SQLITE_OK, let prepared = unsafe statement else { throw failure(code) }
        return unsafe Statement(self, prepared)
    }

    /// The first column of the first row; 0 if there is none.
    func integer(_ sql: String) throws(StoreError) -> Int64 {
        let query = try prepare(sql)
        return try query.step() ? query.integer(at: 0) ?? 0 : 0
    }

    /// Carries `body` out as one transaction: all of it is written, or nothing.
    func transaction(_ body: () throws(StoreError) -> Void) throws(StoreError) {
        try run("BEGIN IMMEDIATE")
        do throws(StoreError) {
            try body()
            try run("COMMIT")
        } catch {
            // After some errors SQLite has rolled back already. Then this fails, which is fine.
            unsafe sqlite3_exec(handle, "ROLLBACK", nil, nil, nil)
            throw error
        }
    }

    fileprivate func failure(_ code: Int32) -> StoreError {
        let text = unsafe sqlite3_errmsg(handle)
        return unsafe StoreError(
            text.map { unsafe String(cString: $0) } ?? "error \(code) of SQLite",
            isCorruption: [SQLITE_CORRUPT, SQLITE_NOTADB].contains(code & 0xFF))
    }
}

/// A prepared statement. Parameters count from 1, columns from 0, as in SQLite.
@safe final class Statement {
    private let database: Database
    private let handle: OpaquePointer

    fileprivate init(_ database: Database, _ handle: OpaquePointer) {
        self.database = database
        unsafe self.handle = handle
    }

    deinit { unsafe sqlite3_finalize(handle) }

    func bind(_ value: Int64?, at index: Int32) {
        if let value {
            unsafe sqlite3_bind_int64(handle, index, value)
        } else {
            unsafe sqlite3_bind_null(handle, index)
        }
    }

    func bind(_ value: [UInt8], at index: Int32) {
        _ = unsafe value.withUnsafeBytes { bytes in
            unsafe sqlite3_bind_copied_blob(handle, index, bytes.baseAddress, Int32(bytes.count))
        }
    }

    /// Binds the bytes without a copy, for as long as `body` runs.
    func lend(
        _ value: [UInt8], at index: Int32, to body: () throws(StoreError) -> Void
    ) throws(StoreError) {
        try unsafe value.span.withUnsafeBytes { bytes throws(StoreError) in
            unsafe sqlite3_bind_blob(handle, index, bytes.baseAddress, Int32(bytes.count), nil)
            defer { unsafe sqlite3_bind_null(handle, index) }
            try body()
        }
    }

    /// Returns whether there is a row.
    func step() throws(StoreError) -> Bool {
        switch unsafe sqlite3_step(handle) {
        case SQLITE_ROW: return true
        case SQLITE_DONE: return false
        case let code: throw database.failure(code)
        }
    }

    /// Runs a statement that answers nothing, and makes it ready for the next values.
    func run() throws(StoreError) {
        defer { unsafe sqlite3_reset(handle) }
        while try step() {}
    }

    func integer(at column: Int32) -> Int64? {
        if unsafe sqlite3_column_type(handle, column) == SQLITE_NULL { return nil }
        return unsafe sqlite3_column_int64(handle, column)
    }

    func bytes(at column: Int32) -> [UInt8] {
        let start = unsafe sqlite3_column_blob(handle, column)
        let count = Int(unsafe sqlite3_column_bytes(handle, column))
        return unsafe Array(UnsafeRawBufferPointer(start: start, count: start == nil ? 0 : count))
    }
}
