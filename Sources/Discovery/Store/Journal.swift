internal import DiscoveryWire

/// The table to which a running node appends its rows. In `records`, each row of a transaction
/// would rewrite a page of its own. A fold moves many rows there at once, in the order of the keys.
///
/// Only the file of a running or killed node has this table. A row without a record is a deletion.
enum Journal {
    /// The `user_version` of a file of format 2 that has the table. Releases before 2.0 would
    /// overlook the table, and refuse this number.
    static let fileVersion: Int64 = 3
    /// Some 55,000 registrations with their events. A fold sorts the keys in memory, and writes
    /// wait for it.
    static let bytesMax = 28 << 20
    /// Each row counts so much more than its size, because a small row also has its page to write.
    static let rowBytes = 200
    /// The label has this time until the fold, so that its page changes only with its content.
    static let labelTime: Int64 = 0

    static let creation = """
        CREATE TABLE journal
            (id INTEGER PRIMARY KEY, key BLOB NOT NULL, heard INTEGER, record BLOB,
             kind INTEGER NOT NULL);
        PRAGMA user_version = \(fileVersion)
        """

    /// The last row of each key, unless that is a deletion. Only keys and ids are sorted, and CROSS
    /// JOIN keeps their order.
    private static let newestRows = """
        SELECT key, heard, record, kind
        FROM (SELECT max(id) AS id FROM journal GROUP BY key) CROSS JOIN journal USING (id)
        WHERE record IS NOT NULL
        """

    /// For a statement that can be undone by itself, such as REPLACE or DROP, SQLite keeps a copy
    /// of each changed page in memory. DELETE and INSERT OR FAIL leave that to the transaction.
    static let fold = """
        DELETE FROM records WHERE key IN (SELECT key FROM journal);
        INSERT OR FAIL INTO records (key, heard, record, kind) \(newestRows);
        DELETE FROM journal;
        DROP TABLE journal;
        UPDATE label SET time = last_write.time FROM last_write;
        PRAGMA user_version = \(StoreFormat.current.rawValue)
        """

    /// What `records` would hold after a fold, for a reader that cannot write.
    static let foldedRecords = """
        (SELECT key, heard, record, kind FROM records WHERE key NOT IN (SELECT key FROM journal)
         UNION ALL \(newestRows))
        """
}
