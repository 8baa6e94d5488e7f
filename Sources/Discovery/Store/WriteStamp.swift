internal import DiscoveryCore
internal import Glibc

/// A file with the time of the store's last transaction. SQLite ignores a log that is spoilt or
/// missing, so only a file beside the store can show that transactions are gone.
///
/// The file is written after the transaction, and is not synced. So it may lag, but is never ahead.
struct WriteStamp {
    private let path: String

    init(in folder: String) { path = "\(folder)/last-write" }

    var time: WallTime? {
        let file = unsafe open(path, O_RDONLY | O_CLOEXEC)
        if file < 0 { return nil }
        defer { close(file) }
        var nanoseconds: Int64 = 0
        return unsafe read(file, &nanoseconds, 8) == 8 ? WallTime(nanoseconds) : nil
    }

    /// A failure only leaves the stamp behind.
    func set(to time: WallTime) {
        let file: Int32
        do { file = try Files.open(path) } catch { return }
        defer { close(file) }
        var nanoseconds = time.nanoseconds
        _ = unsafe write(file, &nanoseconds, 8)
    }

    func remove() { Files.remove(path) }
}
