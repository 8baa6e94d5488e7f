internal import Glibc

/// The folder of a store, locked against other processes for as long as this object exists.
///
/// A file that was the store is never deleted or written over: it makes room under another name.
final class StoreFolder {
    private let path: String
    private let lock: Int32

    var file: String { Self.file(in: path) }
    /// The successor of `file`, complete, in the moment before it gets that name.
    private var successor: String { "\(path)/registry.new.db" }

    static func file(in folder: String) -> String { "\(folder)/registry.db" }

    /// Whether a node has used the folder, and no interrupted `replace` explains the missing file.
    static func lacksFile(_ folder: String) -> Bool {
        Files.status("\(folder)/lock") != nil && Files.isGone(file(in: folder))
            && Files.isGone("\(folder)/registry.new.db")
    }

    /// Whether the path is that of a store's file, or of one that a store keeps.
    static func owns(_ path: String) -> Bool {
        Files.name(of: path).hasPrefix("registry.")
            && Files.status("\(Files.folder(of: path))/lock") != nil
    }

    /// Makes the folder if it does not exist. Throws `StoreInUse` or `StoreError`.
    init(_ path: String) throws {
        self.path = path
        if unsafe mkdir(path, 0o750) == 0 {
            try Files.sync(Files.folder(of: path))
        } else if errno != EEXIST {
            throw StoreError.system(path)
        }
        // For example a shell of SQLite that somebody has left open.
        if let process = Files.user(of: Self.file(in: path)) {
            throw StoreInUse(folder: path, process: "\(process)")
        }
        // From here on `deinit` closes the file after an error too.
        lock = try Files.open("\(path)/lock")
        if flock(lock, LOCK_EX | LOCK_NB) != 0 {
            guard errno == EWOULDBLOCK else { throw StoreError.system("\(path)/lock") }
            var text = [UInt8](repeating: 0, count: 20)
            let count = unsafe read(lock, &text, text.count)
            let process = String(decoding: text.prefix(max(0, count)), as: UTF8.self)
            throw StoreInUse(folder: path, process: process.isEmpty ? "?" : process)
        }
        let process = Array("\(getpid())".utf8)
        ftruncate(lock, 0)
        _ = unsafe write(lock, process, process.count)
    }

    deinit { close(lock) }

    /// Whether the lock's file is still in its place, and so keeps other processes out.
    var isLocked: Bool {
        var held = stat()
        return unsafe fstat(lock, &held) == 0
            && Files.status("\(path)/lock")?.st_ino == held.st_ino
    }

    /// Puts a new file with these contents in the place of the present one, which must be closed.
    /// Returns the name under which that one is kept; nil if there was none.
    ///
    /// `isCopy`: the contents come from the present file. Otherwise that one may be unusable.
    func replace(
        with contents: Contents, keepingAs label: String, isCopy: Bool = true
    ) throws(StoreError) -> String? {
        do { try foldLogIn() } catch { if isCopy, !error.isCorruption { throw error } }
        try StoreFile.create(successor, contents)
        let kept = Files.status(file) == nil ? nil : try Self.keep(file, as: label)
        try Files.rename(successor, to: file)
        return kept
    }

    /// Cleans up after a `replace` that was interrupted: finishes it if the former file has made
    /// room already, and forgets it otherwise.
    func recover() throws(StoreError) {
        if Files.status(successor) == nil { return }
        if Files.status(file) != nil { return Files.remove(successor) }
        try Files.rename(successor, to: file)
    }

    /// Renames the closed file to `registry.LABEL.db`. An earlier file of that name gets the next
    /// free number, like `registry.LABEL.2.db`.
    static func keep(_ file: String, as label: String) throws(StoreError) -> String {
        let path = Files.folder(of: file)
        func isTaken(_ name: String) -> Bool {
            ["", "-wal"].contains { Files.status("\(path)/\(name)\($0)") != nil }
        }
        let name = "registry.\(label).db"
        if isTaken(name) {
            var number = 2
            while isTaken("registry.\(label).\(number).db") { number += 1 }
            try move("\(path)/\(name)", to: "\(path)/registry.\(label).\(number).db")
        }
        try move(file, to: "\(path)/\(name)")
        return name
    }

    /// The log goes first: SQLite would apply one that is left behind to the next file.
    private static func move(_ old: String, to new: String) throws(StoreError) {
        for ending in ["-wal", ""] where Files.status(old + ending) != nil {
            try Files.rename(old + ending, to: new + ending)
        }
    }

    /// Writes the log that a killed node has left into the file, so that one rename moves all.
    private func foldLogIn() throws(StoreError) {
        if Files.status(file) == nil || Files.status("\(file)-wal") == nil { return }
        try Database(writing: file)
            .run("PRAGMA locking_mode = EXCLUSIVE; PRAGMA wal_checkpoint(TRUNCATE)")
    }
}
