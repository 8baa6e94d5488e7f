internal import Glibc
internal import Synchronization

/// Bytes that a socket, or a stream on it, has not taken yet. Loop thread only.
final class UnsentOutput {
    private var pieces: ArraySlice<SharedBody.Piece> = []
    /// How many bytes of the first piece are sent.
    private var offset = 0
    private var body: SharedBody?
    private(set) var count = 0
    /// Bytes sent since `Connection.startReplyTimeout`.
    var takenCount = 0
    /// The memory that the output takes without the shared body.
    private(set) var ownCount = 0
    /// Nil: the flow of the client's address.
    var flow: Flow?
    /// Whether the socket has room, and the output waits in the `SendQueue`.
    var isQueued = false

    private static let vectorsMax = 64
    /// Smaller pieces are put together, so that they do not cost a TLS record each.
    private static let sendBytesMin = 2 * TLSSession.recordBytesMax

    deinit { body?.readers.subtract(1, ordering: .relaxed) }

    /// This socket's share of the body. Every reader keeps the whole body alive until its last
    /// byte.
    var sharedCount: Int { body.map { $0.count / $0.readers.load(ordering: .relaxed) } ?? 0 }

    /// Appends a copy of `bytes`, and then `body` by reference. Nothing may follow a body.
    func append(_ bytes: Span<UInt8>, _ body: SharedBody?) {
        assert(self.body == nil, "a reply has begun before the last one was sent")
        pieces.reserveCapacity(pieces.count + 1 + (body?.pieces.count ?? 0))
        pieces.append(SharedBody.Piece(bytes, in: nil))
        for piece in body?.pieces ?? [] { pieces.append(piece) }
        count += bytes.count + (body?.count ?? 0)
        ownCount += bytes.count + pieces.count * MemoryLayout<SharedBody.Piece>.size
        self.body = body
        body?.readers.add(1, ordering: .relaxed)
    }

    /// The bytes to send next: all that are left, or at least `sendBytesMin`.
    var next: ArraySlice<UInt8> {
        var bytes = pieces.first?.bytes[offset...] ?? []
        for piece in pieces.dropFirst() {
            if bytes.count >= Self.sendBytesMin { break }
            bytes.reserveCapacity(Self.sendBytesMin)
            bytes += piece.bytes.prefix(Self.sendBytesMin - bytes.count)
        }
        return bytes
    }

    /// Writes up to `bytesMax` from where the pieces are. Returns what `writev` does.
    func write(to descriptor: Int32, bytesMax: Int) -> Int {
        unsafe withUnsafeTemporaryAllocation(of: iovec.self, capacity: Self.vectorsMax) { vectors in
            var (count, left, start) = (0, bytesMax, offset)
            for piece in pieces.prefix(Self.vectorsMax) where left > 0 {
                // The piece keeps its bytes alive and in place.
                let bytes = unsafe piece.bytes.withUnsafeBytes { $0.baseAddress }
                let length = min(left, piece.count - start)
                unsafe vectors[count] = iovec(
                    iov_base: UnsafeMutableRawPointer(mutating: bytes?.advanced(by: start)),
                    iov_len: length)
                (count, left, start) = (count + 1, left - length, 0)
            }
            return unsafe writev(descriptor, vectors.baseAddress, Int32(count))
        }
    }

    func moveFirst(_ movedCount: Int, to target: inout [UInt8]) {
        let end = target.count + movedCount
        if target.capacity < end { target.reserveCapacity(max(end, 2 * target.count)) }
        while target.count < end, let first = pieces.first {
            let bytes = first.bytes
            let part = offset..<min(bytes.count, offset + end - target.count)
            target.append(bytes.span.extracting(part))
            removeFirst(part.count)
        }
    }

    func removeFirst(_ sentCount: Int) {
        count -= sentCount
        takenCount += sentCount
        offset += sentCount
        while let first = pieces.first, first.count <= offset {
            offset -= pieces.removeFirst().count
        }
    }
}
