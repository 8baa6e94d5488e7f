internal import Glibc

/// A file with the number of the store's last transaction. SQLite ignores a log that is spoilt or
/// missing, so only a file beside the store can show that transactions are gone.
///
/// The file is written after the transaction, and is not synced. So it may lag, but is never ahead.
///
/// The number is the second word. Releases up to 2.0 read and write only the first word, as a time,
/// and find no loss if that word is 0.
struct WriteStamp {
    private let path: String

    init(in folder: String) { path = "\(folder)/last-write" }

    /// Nil if nothing was written, and 0 if only earlier releases have written.
    var number: Int64? {
        let file = unsafe open(path, O_RDONLY | O_CLOEXEC)
        if file < 0 { return nil }
        defer { close(file) }
        var words: [Int64] = [0, 0]
        return unsafe read(file, &words, 16) >= 8 ? words[1] : nil
    }

    /// A failure only leaves the stamp behind.
    func set(to number: Int64) {
        let file: Int32
        do { file = try Files.open(path) } catch { return }
        defer { close(file) }
        let words = [0, number]
        _ = unsafe write(file, words, 16)
    }

    func remove() { Files.remove(path) }
}
