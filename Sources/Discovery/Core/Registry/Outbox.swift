/// The writes that one peer or the store still has to be sent: keys, not messages.
///
/// A record is looked up when it is sent. So the newest write replaces those before it, and a
/// thousand writes of one instance cost no more than one.
struct Outbox {
    /// The most urgent comes first.
    enum Priority: Int, CaseIterable {
        /// Drains and traffic rules.
        case rule
        /// What may take an instance out of the lists: a deregistration, a failure, an update.
        case withdrawal
        /// A registration that follows an operator action; see `NewestInstances`.
        case follower
        case registration
        /// Large records of any priority wait here, so that small ones do not wait for them.
        case large
        case repair
    }

    struct Write {
        /// The clients that wait until the peer has the write, as numbers of `AckTracker`.
        var waiting: [UInt64] = []
        /// When the oldest change in this write was made.
        var since: Instant
        var priority = Priority.registration
    }

    /// Without the key, which all outboxes share with the registry.
    static let writeBytes = 64

    private var writes: [InstanceKey: Write] = [:]
    /// The keys of each priority, in the order of their first change. A write that becomes more
    /// urgent leaves a stale key behind. The first key of a lane is never stale.
    private var lanes = Priority.allCases.map { _ in Queue<InstanceKey>() }
    private var staleCount = 0

    var writeCount: Int { writes.count }
    var isEmpty: Bool { writes.isEmpty }

    /// How long the oldest write has been waiting. Walks all writes.
    func lag(at now: Instant) -> TimeSpan {
        writes.values.lazy.map(\.since).min().map { max(.zero, now - $0) } ?? .zero
    }

    /// When the oldest of the writes at the heads of the lanes was made.
    var nextSince: Instant? {
        lanes.reduce(nil) { earlier($0, $1.first.flatMap { writes[$0]?.since }) }
    }

    func nextSince(of priority: Priority) -> Instant? {
        nextKey(of: priority).flatMap { writes[$0]?.since }
    }

    func holds(_ key: InstanceKey) -> Bool { writes[key] != nil }
    func holds(_ priority: Priority) -> Bool { !lanes[priority.rawValue].isEmpty }
    func nextKey(of priority: Priority) -> InstanceKey? { lanes[priority.rawValue].first }

    mutating func append(
        _ key: InstanceKey, as priority: Priority = .registration, waiting: [UInt64] = [],
        since time: Instant
    ) {
        let priority = key.isRule ? .rule : priority
        let new = Write(waiting: waiting, since: time, priority: priority)
        guard let old = writes.updateValue(new, forKey: key) else {
            return lanes[priority.rawValue].append(key)
        }
        let isPromoted =
            priority.rawValue < old.priority.rawValue
            && (priority, old.priority) != (.registration, .large)
        writes[key] = Write(
            waiting: old.waiting + waiting, since: min(old.since, time),
            priority: isPromoted ? priority : old.priority)
        guard isPromoted else { return }
        lanes[priority.rawValue].append(key)
        staleCount += 1
        dropStaleKeys(of: old.priority)
        if staleCount > writes.count + 1_024 { absorb(exchange(&self, with: Outbox())) }
    }

    /// Makes room at once, because each growth hashes all keys again.
    mutating func reserve(adding count: Int) { writes.reserveCapacity(writes.count + count) }

    /// The next write of this priority has turned out to have a large record.
    mutating func postponeWrite(of priority: Priority) {
        guard let (key, write) = popWrite(of: priority) else { return }
        append(key, as: .large, waiting: write.waiting, since: write.since)
    }

    /// Takes the most urgent write.
    mutating func popWrite() -> (key: InstanceKey, write: Write)? {
        lanes.firstIndex { !$0.isEmpty }.flatMap(Priority.init).flatMap { popWrite(of: $0) }
    }

    mutating func popWrite(of priority: Priority) -> (key: InstanceKey, write: Write)? {
        guard let key = lanes[priority.rawValue].popFirst() else { return nil }
        defer { dropStaleKeys(of: priority) }
        return writes.removeValue(forKey: key).map { (key, $0) }
    }

    private mutating func dropStaleKeys(of priority: Priority) {
        while staleCount > 0, let key = nextKey(of: priority), writes[key]?.priority != priority {
            _ = lanes[priority.rawValue].popFirst()
            staleCount -= 1
        }
    }

    /// Forgets whole priorities, the least urgent first, until at most `countMax` writes are left.
    /// Returns the clients that waited for them.
    mutating func dropWrites(keeping countMax: Int = 0) -> [UInt64] {
        var waiting: [UInt64] = []
        for priority in Priority.allCases.reversed() where writeCount > countMax {
            while let (_, write) = popWrite(of: priority) { waiting += write.waiting }
        }
        return waiting
    }

    /// Returns the waiting clients, and forgets them. The writes stay.
    mutating func releaseWaiting() -> [UInt64] {
        var waiting: [UInt64] = []
        for key in lanes.flatMap(\.all) {
            waiting += writes[key]?.waiting ?? []
            writes[key]?.waiting = []
        }
        return waiting
    }

    /// Takes over all that another outbox holds, in its order.
    mutating func absorb(_ other: Outbox) {
        var other = other
        while let (key, write) = other.popWrite() {
            append(key, as: write.priority, waiting: write.waiting, since: write.since)
        }
    }
}
