/// The instances whose last heartbeat one peer still has to be sent. The heartbeat is looked up
/// when it is sent, so only the newest travels.
struct RenewalQueue {
    enum Kind: Int, CaseIterable {
        /// A node is about to judge the instance.
        case urgent
        case heartbeat
        /// Asks for a later heartbeat of an instance that is overdue, or whose TTL is about to
        /// expire. Dropped if a heartbeat arrives meanwhile.
        case query
    }

    private var lanes = Kind.allCases.map { _ in SlotQueue() }
    private(set) var count = 0
    /// When to stop gathering; nil while the queue is empty.
    private(set) var due: Instant?

    var queriesSince: Instant? { lanes[Kind.query.rawValue].since }

    func count(of kind: Kind) -> Int { lanes[kind.rawValue].count }

    @inline(__always)
    mutating func append(_ slot: Slot, as kind: Kind, within delay: TimeSpan, at now: Instant) {
        due = earlier(due, now + delay)
        change(kind) { $0.append(slot, since: now) }
    }

    mutating func popFirst(of kind: Kind) -> SlotQueue.Entry? { change(kind) { $0.popFirst() } }

    mutating func remove(_ slot: Slot) {
        guard count > 0 else { return }
        for kind in Kind.allCases { _ = change(kind) { $0.remove(slot) } }
    }

    /// Takes back what was not delivered. It keeps its place, so `queriesSince` stays true.
    mutating func restore(_ entries: [SlotQueue.Entry], as kind: Kind) {
        guard !entries.isEmpty else { return }
        due = .min
        change(kind) { $0.merge(entries) }
    }

    mutating func absorb(_ other: RenewalQueue) {
        var other = other
        for kind in Kind.allCases { restore(other.lanes[kind.rawValue].popAll(), as: kind) }
    }

    @inline(__always)
    private mutating func change<Value>(_ kind: Kind, _ body: (inout SlotQueue) -> Value) -> Value {
        count -= count(of: kind)
        let value = body(&lanes[kind.rawValue])
        count += count(of: kind)
        if count == 0 { due = nil }
        return value
    }
}
