/// Names one unanswered request without a reference to it, so it can be passed to any thread.
///
/// Made of the loop, the connection's descriptor and a number the loop counts up with every
/// request. A stale ticket is ignored, unless 2^32 further requests have brought its number back
/// on the same descriptor.
@usableFromInline
package struct Ticket: Hashable, Sendable {
    package let rawValue: UInt64

    package init(rawValue: UInt64) { self.rawValue = rawValue }

    static let loopMax = 0xFF
    static let descriptorMax: Int32 = 0xFF_FFFF

    init(loop: Int, descriptor: Int32, number: UInt32) {
        rawValue = UInt64(loop) << 56 | UInt64(descriptor) << 32 | UInt64(number)
    }

    /// For a message, which has no descriptor of its own. The delegate chooses the number.
    package init(loop: Int, message: Int) {
        self.init(loop: loop, descriptor: Self.descriptorMax, number: UInt32(message))
    }

    /// Nil for the ticket of a request.
    package var message: Int? { slot == Self.descriptorMax ? Int(number) : nil }

    /// For one of the waits of a stream. The delegate chooses the number.
    package init(loop: Int, wait: UInt32) {
        self.init(loop: loop, descriptor: Self.descriptorMax - 1, number: wait)
    }

    /// Nil for the ticket of a request or a message.
    package var wait: UInt32? { slot == Self.descriptorMax - 1 ? number : nil }

    /// For work of the delegate that no client has asked for.
    package init(ownOf loop: Int) {
        self.init(loop: loop, descriptor: Self.descriptorMax - 2, number: 0)
    }

    /// Index of the loop that holds the request.
    package var loop: Int { Int(rawValue >> 56) }

    /// An index for data that is kept by request. Below the number of files that the process may
    /// open, and different for all unanswered requests of a loop.
    package var slot: Int { Int(rawValue >> 32 & 0xFF_FFFF) }
    var number: UInt32 { UInt32(truncatingIfNeeded: rawValue) }
}
