internal import Glibc

/// Tells whether a store's files are still the ones that SQLite has open. SQLite itself goes on
/// writing to a file that was deleted or replaced.
struct FileIdentity {
    private let file: String
    private let log: String
    private let inode: ino_t?
    /// The file as the last write has left it, which shows a copy over the file.
    private var written: stat?
    /// Nil while the store is closed.
    private var logInode: ino_t?

    init(ofOpen file: String) {
        (self.file, log) = (file, "\(Files.resolved(file))-wal")
        inode = Files.status(file)?.st_ino
        noteWrite()
    }

    /// A file that cannot be looked at counts as intact.
    var isIntact: Bool {
        guard let status = Files.status(file) else { return !Files.isGone(file) }
        let known = written ?? status
        // Times are not exact on network file systems. `touch` sets both times, and a write only
        // one.
        let (accessed, modified) = (status.st_atim, status.st_mtim)
        let isWritten =
            abs(modified.tv_sec - known.st_mtim.tv_sec) > 1
            && (accessed.tv_sec, accessed.tv_nsec) != (modified.tv_sec, modified.tv_nsec)
        guard status.st_ino == inode, status.st_size == known.st_size, !isWritten else {
            return false
        }
        guard let logInode else { return true }
        return Files.status(log).map { $0.st_ino == logInode } ?? !Files.isGone(log)
    }

    /// Keeps the inodes, so that a deletion during the write still shows.
    mutating func noteWrite() {
        written = Files.status(file)
        logInode = logInode ?? Files.status(log)?.st_ino
    }

    mutating func noteClose() { (written, logInode) = (Files.status(file), nil) }

    /// SQLite would apply the log to another file of that name.
    func removeLog() { if Files.status(log)?.st_ino == logInode { Files.remove(log) } }
}
