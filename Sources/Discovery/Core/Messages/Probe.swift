/// When the node may connect to an address of an instance. A pure function.
package typealias ProbeRule = @Sendable (_ address: [UInt8]) -> ProbePermission

package enum ProbePermission: Sendable {
    case never, always
    /// Only if the instance's client calls from this address.
    case ifClientIs(Channel.Address)

    package func covers(_ source: Channel.Address) -> Bool {
        switch self {
        case .never: false
        case .always: true
        case .ifClientIs(let address): address == source
        }
    }
}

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
