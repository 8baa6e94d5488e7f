package import DiscoveryCore
package import DiscoveryWire
internal import Glibc

/// The file in which a node keeps its records between two starts. One thread at a time.
///
/// Only corruption sets the file aside. After any other error it stays as it is, and the next call
/// tries again.
package final class Store {
    private let path: String
    private let limits: WireLimits
    private let report: (Note) -> Void
    /// Nil until the folder could be locked.
    private var folder: StoreFolder?
    /// Nil while the file is closed.
    private var tables: Tables?
    /// The next transaction moves these rows to their own table.
    private var unreadable: [UnreadableRow] = []

    /// What an operator has to know of a call that has succeeded.
    package enum Note: Equatable {
        case migrated(from: StoreFormat, keptAs: String)
        case problem(String)
    }

    /// Throws only if another process uses the folder: two nodes would write over each other.
    package init(
        folder path: String, limits: WireLimits, report: @escaping (Note) -> Void
    ) throws(StoreInUse) {
        (self.path, self.limits, self.report) = (path, limits, report)
        // A file that may not grow any more is an error like a full disk, and not the end.
        signal(SIGXFSZ, SIG_IGN)
        do {
            folder = try StoreFolder(path)
        } catch let error as StoreInUse {
            throw error
        } catch {
            // `load` tries again, and reports the cause.
        }
    }

    /// Everything that was written last; nil if that is nothing. Must succeed before the first
    /// `write`, which would replace records that the node has never seen.
    package func load() throws(StoreError) -> Transaction? {
        let contents: Contents
        do throws(StoreError) {
            contents = try open().read(limits)
            unreadable = contents.unreadable
        } catch {
            if try setsAside(after: error) { return nil }
            contents = try readWithoutWriting(after: error)
        }
        reportUnreadable(of: contents)
        return contents.stored
    }

    package enum Written {
        case synced
        /// The file was corrupt. The store is empty now, and lacks the transaction too.
        case emptied
    }

    package func write(_ transaction: Transaction) throws(StoreError) -> Written {
        do throws(StoreError) {
            try open().write(transaction, moving: unreadable)
            unreadable = []
            return .synced
        } catch {
            if try setsAside(after: error) { return .emptied }
            throw error
        }
    }

    /// A node whose disk is full or whose file is read-only still starts with its records.
    private func readWithoutWriting(after failure: StoreError) throws(StoreError) -> Contents {
        do throws(StoreError) {
            let (contents, format) = try StoreFile.read(StoreFolder.file(in: path), limits)
            // A migration sees to the unreadable rows of an earlier format.
            if format == .current { unreadable = contents.unreadable }
            return contents
        } catch {
            throw failure
        }
    }

    /// Closes the file, and sets it aside if it is corrupt.
    private func setsAside(after error: StoreError) throws(StoreError) -> Bool {
        tables = nil
        guard error.isCorruption, let name = try folder?.keep(as: "broken") else { return false }
        unreadable = []
        report(.problem("\(error). The file is kept as \(name), and a new one begins"))
        return true
    }

    private func open() throws(StoreError) -> Tables {
        if let tables { return tables }
        let folder = try lockedFolder()
        try folder.recover()
        var found: Tables? = try connect(folder)
        if let format = found?.format, format != .current,
            let contents = try found?.read(.widest, forCopy: true)
        {
            // Closes the file.
            found = nil
            try migrate(contents, from: format, in: folder)
        }
        let opened = if let found { found } else { try connect(folder) }
        tables = opened
        return opened
    }

    private func migrate(
        _ contents: Contents, from format: StoreFormat, in folder: StoreFolder
    ) throws(StoreError) {
        let kept = try folder.replace(
            with: contents, in: .current, keepingAs: "format\(format.rawValue)")
        report(.migrated(from: format, keptAs: kept ?? ""))
        reportUnreadable(of: contents)
    }

    private func reportUnreadable(of contents: Contents) {
        guard let last = contents.unreadable.last else { return }
        let count = contents.unreadable.count
        report(.problem("records left out: \(count), the last one because \(last.reason)"))
    }

    private func lockedFolder() throws(StoreError) -> StoreFolder {
        do {
            let locked = try folder ?? StoreFolder(path)
            folder = locked
            return locked
        } catch {
            throw StoreError("\(error)")
        }
    }

    private func connect(_ folder: StoreFolder) throws(StoreError) -> Tables {
        let database = try Database(writing: folder.file)
        // FULL syncs the log at each commit. In exclusive mode SQLite needs no file of shared
        // memory, so it can read while the disk is full.
        try database.run(
            """
            PRAGMA locking_mode = EXCLUSIVE;
            PRAGMA journal_mode = WAL;
            PRAGMA synchronous = FULL
            """)
        guard let tables = try Tables(existingIn: database) else {
            return try Tables(creating: .current, in: database)
        }
        try tables.complete()
        return tables
    }
}
