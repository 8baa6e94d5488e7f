internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit

/// A request from its entry into the gateway until its exit. The node knows only its ticket.
struct PendingRequest {
    let ticket: Ticket
    /// The row of its route in `RequestCounts`.
    let row: Int
    let source: SourceAddress
    /// When the turn began in which it first arrived, monotonic.
    let start: UInt64
    var encoder: AnyEncoder
    /// For a query with a wait: when the turn began that passed it to the node. If the outcome
    /// comes in a later turn, the query was held, and is not timed.
    var waitStart: UInt64?
    var acceptsGzip = false
    var logsRefusal = false
    var conventions: NativeConventions?
    /// Nil unless the client has asked for a `NodeStatement`.
    var audience: StatementAudience?
    var followUps: FollowUpOperations?
}

/// The clients behind one proxy for which a response holds.
enum StatementAudience { case everybody, caller }

/// The pending requests of one loop.
struct PendingRequests {
    /// At `Ticket.slot`.
    private var slots: [PendingRequest?] = []

    /// The `start` of the request that had the slot last. A postponed request comes back with
    /// another ticket of the same slot.
    func start(inSlotOf ticket: Ticket) -> UInt64? {
        ticket.slot < slots.count ? slots[ticket.slot]?.start : nil
    }

    mutating func insert(_ request: consuming PendingRequest) {
        let slot = request.ticket.slot
        while slots.count <= slot { slots.append(nil) }
        slots[slot] = request
    }

    /// Nil if the request is over.
    func followUps(of ticket: Ticket) -> FollowUpOperations? {
        slots[ticket.slot]?.ticket == ticket ? slots[ticket.slot]?.followUps : nil
    }

    /// Nil if the request is over.
    mutating func remove(_ ticket: Ticket) -> PendingRequest? {
        // A look at the ticket in its slot would copy the request.
        guard ticket.slot < slots.count, let request = slots[ticket.slot].take() else { return nil }
        if request.ticket == ticket { return request }
        slots[ticket.slot] = request
        return nil
    }
}
