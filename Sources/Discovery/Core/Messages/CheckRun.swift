/// One run of a check that is no TTL. The owner of the `Node` reports the result exactly once: by
/// `Input.checked` with the same `id`.
package struct CheckRun: Sendable {
    /// A text continues the name of the check: "refuses connections".
    package enum Result: Equatable, Sendable {
        /// A port accepts, or a service of gRPC is serving.
        case connected
        case status(Int)
        /// The service has answered with a redirect that says nothing of its health.
        case inconclusive(String)
        /// The host has answered, but not as a service does.
        case failed(String)
        /// Nothing has answered, which may be the fault of this node's network.
        case timedOut(String)
        /// The check was not made, and says nothing of the instance.
        case skipped(String)
        /// Clients need the file that the run has borrowed. The run does not count, and is redone.
        case interrupted
    }

    package var id: UInt64
    package var app: AppKey
    package var check: Check
    /// The 16 bytes of the IPv6 address that the registration came from; empty if that is not
    /// known.
    package var source: [UInt8]
    package var headers: [CheckHeader] = []
    /// Whether the run is beyond `checkSocketsMax`, and takes one of the spare files.
    package var borrowsFile = false
}

/// Why the node may not make a check that was registered from `source`; nil if it may, or if only
/// the addresses of a name can tell. A pure function.
package typealias CheckRule = @Sendable (Check, _ source: [UInt8]) -> String?
