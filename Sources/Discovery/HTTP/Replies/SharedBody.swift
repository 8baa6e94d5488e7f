internal import Synchronization

/// Immutable bytes of a reply: made once, and sent to any number of connections.
///
/// A body may be put together from others. The new body refers to their bytes, so an answer about
/// twenty applications takes no more memory than the twenty answers about one.
package final class SharedBody: Sendable {
    /// Bytes that are charged to a budget for as long as they live.
    final class Piece: Sendable {
        let bytes: [UInt8]
        let deflated = Mutex<Deflated?>(nil)
        private let memory: MemoryBudget?
        /// Memory needed besides the bytes: this object, and the head of the array.
        private static let overhead = 112

        init(_ contents: Span<UInt8>, in memory: MemoryBudget?) {
            bytes = Array(copying: contents)
            self.memory = memory
            memory?.charge(bytes.count + Self.overhead)
        }

        deinit { memory?.charge(-bytes.count - Self.overhead) }
    }

    let pieces: [Piece]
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

    init(pieces: [Piece]) {
        self.pieces = pieces
        count = pieces.reduce(0) { $0 + $1.bytes.count }
    }

    package init(joining bodies: [SharedBody]) {
        pieces = bodies.flatMap(\.pieces)
        count = bodies.reduce(0) { $0 + $1.count }
    }
}
