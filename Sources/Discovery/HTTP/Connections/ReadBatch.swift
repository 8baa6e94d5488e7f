/// The bytes that several connections have read, until they are parsed one after the other.
///
/// A system call evicts the parser from the processor's caches and predictors, and the parser
/// evicts the kernel. So each runs many times in a row, which with `ReplyBatch` saves 3 % of a
/// renewal. The batch is parsed before any other kind of event on the loop, and so nothing sees a
/// connection with bytes in it. The first request of a turn is mostly the only one, and is parsed
/// at once.
struct ReadBatch {
    fileprivate var bytes: [UInt8] = []
    fileprivate var reads: [(connection: Connection, end: Int)] = []

    fileprivate static let readsMax = 32
    /// A longer read is parsed where it is.
    fileprivate static let readBytesMax = 2 * 1024
}

extension EventLoop {
    /// Keeps the first bytes of a request for `parseReads`. False if they are to be parsed at once.
    func batch(_ bytes: Span<UInt8>, of connection: Connection) -> Bool {
        guard bytes.count <= ReadBatch.readBytesMax else { return false }
        readBatch.bytes.append(addingCapacity: bytes.count) { $0.write(bytes) }
        readBatch.reads.append((connection, readBatch.bytes.count))
        if readBatch.reads.count >= min(ReadBatch.readsMax, turnRoom) { parseReads() }
        return true
    }

    func parseReads() {
        if readBatch.reads.isEmpty { return }
        var batch = exchange(&readBatch, with: ReadBatch())
        var start = 0
        for (connection, end) in batch.reads {
            connection.take(batch.bytes.span.extracting(start..<end))
            start = end
        }
        batch.bytes.removeAll(keepingCapacity: true)
        batch.reads.removeAll(keepingCapacity: true)
        readBatch = batch
    }
}
