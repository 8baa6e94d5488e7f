internal import DiscoveryCore
internal import DiscoveryHTTP

/// One turn of a loop: inputs for the node, and what comes back. The loop fills, runs and empties
/// it, and uses it again in the next turn, so that it allocates nothing once it has grown.
struct Turn: ~Copyable, Sendable {
    struct Delivery: Sendable {
        let ticket: Ticket
        let outcome: Outcome
    }

    /// What the node wants done on the network. One value, so that whoever runs a turn passes all
    /// of it on: the node waits for the result of each for good.
    struct NetworkWork: Sendable {
        var calls: [PeerCall] = []
        var probes: [Probe] = []
        var checks: [CheckRun] = []

        var isEmpty: Bool { calls.isEmpty && probes.isEmpty && checks.isEmpty }

        mutating func removeAll() {
            if !calls.isEmpty { calls.removeAll(keepingCapacity: true) }
            if !checks.isEmpty { checks.removeAll(keepingCapacity: true) }
            if !probes.isEmpty { probes.removeAll(keepingCapacity: true) }
        }
    }

    /// The loop that the turn belongs to. -1: none, so every outcome is for another loop.
    let loop: Int
    var batch = Batch()
    /// For requests of this loop, in order.
    var own: [Delivery] = []
    /// For requests of other loops, by loop: polls that were held there.
    var foreign: [[Delivery]]
    var networkWork = NetworkWork()

    init(loop: Int, loopCount: Int) {
        self.loop = loop
        foreign = Array(repeating: [], count: loopCount)
    }

    mutating func add(_ outcome: Outcome, for id: RequestID) {
        let delivery = Delivery(ticket: Ticket(rawValue: id.rawValue), outcome: outcome)
        let owner = delivery.ticket.loop
        if owner == loop { own.append(delivery) } else { foreign[owner].append(delivery) }
    }

    /// Hands the other loops their outcomes.
    mutating func post(to loops: [LoopHandle]) {
        for index in foreign.indices where !foreign[index].isEmpty {
            let deliveries = exchange(&foreign[index], with: [])
            loops[index].tell { $0.deliver(deliveries) }
        }
    }

    mutating func removeAll() {
        batch.removeAll()
        own.removeAll(keepingCapacity: true)
        if !networkWork.isEmpty { networkWork.removeAll() }
    }
}
