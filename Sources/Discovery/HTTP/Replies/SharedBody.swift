internal import Glibc
internal import Synchronization

/// Immutable bytes of a reply: made once, and sent to any number of connections.
///
/// A body may be put together from others. The new body refers to their bytes, so an answer about
/// twenty applications takes no more memory than the twenty answers about one.
package final class SharedBody: Sendable {
    /// Bytes that are charged to a budget for as long as they live.
    package final class Piece: Sendable {
        let bytes: [UInt8]
        /// That of `bytes`, which a response of many pieces then need not fetch from memory.
        let count: Int
        let deflated = AtomicLazyReference<Piece>()
        /// In a piece of deflate blocks: that of the bytes before compression.
        let checksum: Checksum?
        private let memory: MemoryBudget?
        /// Memory needed besides the bytes: this object, and the head of the array.
        private static let overhead = 128

        package convenience init(_ contents: Span<UInt8>, in memory: MemoryBudget?) {
            self.init(taking: Array(copying: contents), in: memory)
        }

        init(taking bytes: [UInt8], checksum: Checksum? = nil, in memory: MemoryBudget?) {
            (self.bytes, count, self.checksum, self.memory) = (bytes, bytes.count, checksum, memory)
            memory?.charge(count + Self.overhead)
        }

        deinit { memory?.charge(-count - Self.overhead) }
    }

    /// None is empty.
    package let pieces: [Piece]
    package let count: Int
    /// How many sockets have not taken all of the body yet; see `UnsentOutput.sharedCount`.
    let readers = Atomic(0)

    /// A body that was made from one array gives its bytes without a copy.
    package var bytes: [UInt8] { pieces.count == 1 ? pieces[0].bytes : pieces.flatMap(\.bytes) }

    package convenience init(_ contents: [UInt8], in memory: MemoryBudget? = nil) {
        self.init(contents[...], in: memory)
    }

    /// The bytes are charged to `memory` until they are freed. With nil, nothing is charged.
    package init(_ contents: ArraySlice<UInt8>, in memory: MemoryBudget? = nil) {
        pieces = contents.isEmpty ? [] : [Piece(contents.span, in: memory)]
        count = contents.count
    }

    /// Without a copy, unless the array has much room to spare, which nothing would charge.
    package convenience init(taking bytes: [UInt8], in memory: MemoryBudget?) {
        let isTight = bytes.capacity - bytes.count <= 64 + bytes.count / 8
        let bytes = isTight ? bytes : Array(copying: bytes.span)
        self.init(pieces: bytes.isEmpty ? [] : [Piece(taking: bytes, in: memory)])
    }

    /// False also for equal bytes that are cut into other pieces.
    package func hasSamePieces(as other: SharedBody) -> Bool {
        pieces.elementsEqual(other.pieces) { $0 === $1 || Self.isEqual($0.bytes, $1.bytes) }
    }

    private static func isEqual(_ one: [UInt8], _ other: [UInt8]) -> Bool {
        unsafe one.count == other.count && memcmp(one, other, one.count) == 0
    }

    package init(pieces: [Piece]) {
        var count = 0
        for index in pieces.indices { count += pieces[index].count }
        (self.pieces, self.count) = (pieces, count)
    }

    package convenience init(joining bodies: [SharedBody]) {
        self.init(pieces: bodies.flatMap(\.pieces))
    }
}
