/// The connection that carries a client's register or renewal.
package struct Channel: Sendable {
    /// The client's IPv6 address in two halves, or its IPv4 address mapped to one.
    package typealias Address = (high: UInt64, low: UInt64)

    /// Not 0, and different for all open connections.
    package var id: UInt32
    package var source: Address

    package init(id: UInt32, source: Address) {
        self.id = id
        self.source = source
    }

    /// Tells nearly all sources apart.
    var sourceMark: UInt8 { UInt8(truncatingIfNeeded: ByteHash.join(source.high, source.low)) }
}

/// Whether the node may connect to an address of an instance whose client calls from `source`.
/// A pure function.
package typealias ProbeRule = @Sendable (_ address: [UInt8], _ source: Channel.Address) -> Bool

/// A connection to each of these addresses, on which nothing is sent. The owner of the `Node`
/// reports the results exactly once: by `Input.probed` with the same `id`.
package struct Probe: Equatable, Sendable {
    package enum Result: Equatable, Sendable {
        case open
        /// The host says that nothing listens on this port.
        case refused(port: UInt16)
        /// A time-out or any other error, which proves nothing.
        case unknown
    }

    package var id: UInt64
    package var addresses: [[UInt8]]

    /// How many addresses all probes under way may have. Each takes a file descriptor.
    package static let socketsMax = 32
}
