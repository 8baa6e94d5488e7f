/// The connection that carries a client's registration or renewal.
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
}
