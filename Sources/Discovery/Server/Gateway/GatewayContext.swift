internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// What the gateways of all loops share.
struct GatewayContext: Sendable {
    let protocols: Protocols
    let protocolContext: ProtocolContext
    /// By the position of the listener.
    let audiences: [Audience]
    /// Only for lookups. Operations go into the batch of the turn.
    let queue: NodeQueue
    /// Serves the requests on the admin listener that no protocol has a route for.
    let admin: AdminPages
    /// Its position in the loops' configuration; nil: there is none.
    let adminListener: Int?
    /// See `Configuration.localListeners` and `hostNames`.
    let localListeners: [Bool]
    let hostNames: Set<String>
    /// Decides which callers may write as a node does, until a loop is given another.
    let peers: PeerGuard
    let resolveSeeds: @Sendable () -> Void
    let cluster: ClusterIdentity
    let shared: SharedSettings
    /// Decides which clients may write and read which apps.
    let rights: Rights
    let audit: AuditLog
    let memory: MemoryBudget
    let large: LargeResponses
    let waitingRooms = WaitingRooms()
    /// The gRPC clients that are to ask another node. gRPC dials its first address again, and moves
    /// on only if that connection fails before the handshake.
    let dismissedClients = RecentRefusals<SourceAddress>()
    /// One for each loop.
    let counts: [RequestCounts]
    let rates: [RateLimiter]

    /// Logs and counts that a client has rejected a response.
    func noteComplaint(_ reason: String, of address: String, from source: SourceAddress) {
        let shown = Message.shown(String(reason.unicodeScalars.prefix(300)))
        audit.noteComplaint("a client has rejected a response: \(shown) (from \(address))", source)
    }
}
