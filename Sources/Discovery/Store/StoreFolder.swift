internal import DiscoveryWire
internal import Glibc

/// The folder of a store, locked against other processes for as long as this object exists.
///
/// No file with records is ever deleted or written over here: one that has to make room gets a
/// name that is still free.
final class StoreFolder {
    private let path: String
    private let lock: Int32

    var file: String { Self.file(in: path) }
    /// The successor of `file`, complete, in the moment before it gets that name.
    private var successor: String { "\(path)/registry.new.db" }

    static func file(in folder: String) -> String { "\(folder)/registry.db" }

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

    /// Puts a new file with these contents in the place of the present one, which must be closed.
    /// Returns the name under which that one is kept; nil if there was none.
    func replace(
        with contents: Contents, in format: StoreFormat, keepingAs label: String
    ) throws(StoreError) -> String? {
        try StoreFile.create(successor, contents, in: format)
        let kept = Files.status(file) == nil ? nil : try keep(as: label)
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

    /// Renames the closed file to `registry.LABEL.db`, or `registry.LABEL.2.db` and so on.
    func keep(as label: String) throws(StoreError) -> String {
        var (name, number) = ("registry.\(label).db", 1)
        while ["", "-wal"].contains(where: { Files.status("\(path)/\(name)\($0)") != nil }) {
            number += 1
            name = "registry.\(label).\(number).db"
        }
        // The log goes first: SQLite would apply one that is left behind to the next file.
        if Files.status("\(file)-wal") != nil {
            try Files.rename("\(file)-wal", to: "\(path)/\(name)-wal")
        }
        try Files.rename(file, to: "\(path)/\(name)")
        return name
    }
}
