package import DiscoveryCore
package import DiscoveryWire
internal import Glibc

/// The file in which a node keeps its records between two starts. One thread at a time.
///
/// The file is set aside if it is corrupt, replaced, or refused by the node. After any other error
/// it stays as it is, and the next call tries again.
package final class Store {
    private let path: String
    private let report: (Note) -> Void
    /// Nil until the folder could be locked.
    private var folder: StoreFolder?
    /// Nil while the file is closed.
    private var tables: Tables?
    /// The next transaction moves these rows to their own table.
    private var unreadable: [UnreadableRow] = []
    /// The files as the last call has left them; nil until the store was opened.
    private var identity: FileIdentity?
    private let marker: LossMarker
    private let stamp: WriteStamp
    /// That of the last transaction. It goes on rising in a file that replaces another, so that the
    /// former file counts as an earlier copy.
    private var number: Int64
    /// What makes the store whole again; nil unless it has a `LossMarker`.
    private var remedy: Remedy?
    /// Whether the file was missing or had no byte at the start, although a node has used the
    /// folder. SQLite would take either for a new store.
    private var hasVanished: Bool

    private enum Remedy {
        /// The node holds all that the file had, and writes it again.
        case memory
        /// The node has started without the records.
        case peer
    }

    /// What an operator has to know of a call that has succeeded.
    package enum Note: Equatable {
        case migrated(from: StoreFormat, keptAs: String)
        case problem(String)
        /// The node starts without the records of the kept file.
        case lost(cause: String, keptAs: String?)
        case refused(cause: String, keptAs: String)
        /// The node starts without some of the file's records.
        case incomplete(cause: String)
    }

    /// Throws only if another process uses the folder: two nodes would write over each other.
    package init(
        folder path: String, report: @escaping (Note) -> Void
    ) throws(StoreInUse) {
        (self.path, self.report) = (path, report)
        (marker, stamp) = (LossMarker(in: path), WriteStamp(in: path))
        number = stamp.number ?? 0
        remedy = marker.exists ? .peer : nil
        let size = Files.status(StoreFolder.file(in: path))?.st_size
        hasVanished = size == 0 || StoreFolder.lacksFile(path)
        // A file that may not grow any more is an error like a full disk, and not the end.
        signal(SIGXFSZ, SIG_IGN)
        do {
            folder = try StoreFolder(path)
            // The file comes with the lock, so that a start that fails does not look like a loss.
            if size == nil, !hasVanished {
                _ = try open()
                tables = nil
            }
        } catch let error as StoreInUse {
            throw error
        } catch {
            // `load` tries again, and reports the cause.
        }
    }

    /// Leaves a file that earlier releases can open.
    deinit {
        guard identity?.isIntact == true else { return }
        do { try tables?.fold() } catch { report(.problem("\(error)")) }
    }

    /// The last transaction without its rows and events, by which the node judges the store. Nil if
    /// there is nothing to judge.
    package func head() throws(StoreError) -> Transaction? {
        var head = try read { tables throws(StoreError) in try tables.head() }?.stored
        head?.rows = []
        head?.events = []
        return head
    }

    /// Everything that was written last; nil if that is nothing. This or `refuse` must succeed
    /// before the first `write`, which would replace records that the node has never seen.
    ///
    /// With `takePart`, most rows go there as they are read, and only the last part is returned.
    package func load(takePart: ((Transaction) -> Void)? = nil) throws(StoreError) -> Transaction? {
        let contents = try read { tables throws(StoreError) in
            let contents = try tables.read(takePart: takePart)
            unreadable = contents.unreadable
            identity = FileIdentity(ofOpen: StoreFolder.file(in: path))
            return contents
        }
        guard let contents else { return nil }
        reportUnreadable(of: contents)
        let stamped = stamp.number
        number = max(contents.number, stamped ?? number)
        if let stamped, remedy == nil, contents.stored == nil || contents.number < stamped {
            noteIncomplete("registry.db-wal is spoilt or gone, or registry.db is an earlier copy")
        }
        return contents.stored
    }

    /// Keeps the file whole under another name, and begins a new one.
    package func refuse(because cause: String) throws(StoreError) {
        let kept = try setAside(as: RefusedFiles.label)
        remedy = .peer
        report(.refused(cause: cause, keptAs: kept ?? "nothing"))
    }

    /// Nil if the file is corrupt, and has been set aside.
    private func read(
        _ take: (Tables) throws(StoreError) -> Contents
    ) throws(StoreError) -> Contents? {
        do throws(StoreError) {
            if hasVanished { throw StoreError("the file is empty or missing", isCorruption: true) }
            return try take(open())
        } catch {
            tables = nil
            guard error.isCorruption else { return try readWithoutWriting(after: error) }
            try lose(as: "broken", because: "\(error)")
            return nil
        }
    }

    package enum Written {
        case synced
        /// The file was corrupt or gone. The store is empty now, and lacks the transaction too.
        case emptied
    }

    package func write(_ transaction: Transaction) throws(StoreError) -> Written {
        // Read first: a folder that is deleted in between must not pass for a lost lock.
        let isUnlocked = folder?.isLocked == false
        if let identity, !identity.isIntact {
            tables = nil
            // The former lock is released first, because it may be the same file.
            folder = nil
            _ = try lockedFolder()
            identity.removeLog()
            return try beginAnew(keepingAs: "replaced", after: "the file was deleted or replaced")
        }
        if isUnlocked {
            close()
            folder = nil
        }
        do throws(StoreError) {
            let tables = try open()
            identity = identity ?? FileIdentity(ofOpen: StoreFolder.file(in: path))
            if transaction.startsOver, transaction.isRefilling, remedy == nil {
                try marker.create()
                remedy = .memory
            }
            number += 1
            try tables.append(transaction, number: number, moving: unreadable)
            stamp.set(to: number)
            unreadable = []
            identity?.noteWrite()
        } catch {
            close()
            guard error.isCorruption else { throw error }
            return try beginAnew(keepingAs: "broken", after: "\(error)")
        }
        if let known = remedy, !transaction.isRefilling, known == .memory || transaction.isCaughtUp
        {
            marker.remove()
            remedy = nil
        }
        return .synced
    }

    private func close() {
        tables = nil
        identity?.noteClose()
    }

    private func beginAnew(keepingAs label: String, after cause: String) throws(StoreError)
        -> Written
    {
        if remedy == nil || !marker.exists { remedy = .memory }
        let kept = try setAside(as: label).map { ". The file is kept as \($0)" } ?? ""
        report(.problem("\(cause)\(kept), and a new one begins"))
        return .emptied
    }

    private func lose(as label: String, because cause: String) throws(StoreError) {
        let kept = try setAside(as: label)
        remedy = .peer
        report(.lost(cause: cause, keptAs: kept))
    }

    /// Returns the new name of the file; nil if it is gone. The marker comes first, so that no
    /// crash can hide the loss.
    private func setAside(as label: String) throws(StoreError) -> String? {
        tables = nil
        let folder = try lockedFolder()
        try marker.create()
        stamp.remove()
        let isThere = ["", "-wal"].contains { Files.status(folder.file + $0) != nil }
        let kept = isThere ? try StoreFolder.keep(folder.file, as: label) : nil
        (unreadable, identity, hasVanished) = ([], nil, false)
        return kept
    }

    /// A node whose disk is full or whose file is read-only still starts with its records.
    private func readWithoutWriting(after failure: StoreError) throws(StoreError) -> Contents {
        do throws(StoreError) {
            let (contents, format) = try StoreFile.read(StoreFolder.file(in: path))
            // A migration sees to the unreadable rows of an earlier format.
            guard format == .current else { return contents }
            unreadable = contents.unreadable
            identity = FileIdentity(ofOpen: StoreFolder.file(in: path))
            identity?.noteClose()
            return contents
        } catch {
            throw failure
        }
    }

    private func open() throws(StoreError) -> Tables {
        if let tables { return tables }
        let folder = try lockedFolder()
        try folder.recover()
        var found: Tables? = try connect(folder)
        if let format = found?.format, format != .current,
            let contents = try found?.read(forCopy: true)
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
        let kept = try folder.replace(with: contents, keepingAs: "format\(format.rawValue)")
        report(.migrated(from: format, keptAs: kept ?? ""))
        reportUnreadable(of: contents)
    }

    private func reportUnreadable(of contents: Contents) {
        guard let last = contents.unreadable.last else { return }
        let text = "records left out: \(contents.unreadable.count), the last one because "
        let hasRecord = contents.unreadable.contains {
            if case .record = $0.place { true } else { false }
        }
        guard hasRecord else { return report(.problem(text + last.reason)) }
        noteIncomplete(text + last.reason)
    }

    private func noteIncomplete(_ cause: String) {
        report(.incomplete(cause: cause))
        do {
            try marker.create()
            remedy = .peer
        } catch {
            report(.problem("\(error)"))
        }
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
        // memory, so it can read while the disk is full. The log shrinks again after a fold.
        try database.run(
            """
            PRAGMA locking_mode = EXCLUSIVE;
            PRAGMA journal_mode = WAL;
            PRAGMA journal_size_limit = \(8 << 20);
            PRAGMA synchronous = FULL
            """)
        guard let tables = try Tables(existingIn: database) else {
            return try Tables(creatingIn: database)
        }
        try tables.complete()
        return tables
    }
}
