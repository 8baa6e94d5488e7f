import DiscoveryCore

/// Changes on their way to a bilibili node: one request per write or renewal, and the answers so
/// far.
struct BilibiliDelivery {
    private enum Item {
        case record(Record)
        /// An index into `Changes.renewals`.
        case renewal(UInt32)
    }

    private let changes: Changes
    private let settings: BilibiliSettings
    /// When the changes left Core, monotonic. Their `age` has grown since.
    private let start: Instant
    private var items: [Item] = []
    private var next = 0
    private var underWay: [UInt64: Item] = [:]
    private(set) var reply = ChangesReply()

    init(_ changes: Changes, _ settings: BilibiliSettings, at now: Instant) {
        self.changes = changes
        self.settings = settings
        start = now
        var told: Set<InstanceKey> = []
        for record in changes.records where isTold(.record(record), at: now) {
            items.append(.record(record))
            told.insert(record.key)
        }
        for index in changes.renewals.indices.map({ UInt32($0) })
        where isTold(.renewal(index), at: now) {
            let renewal = changes.renewals[Int(index)]
            // A registration renews the instance too. A renewal that arrived first would be
            // answered -404.
            if told.contains(changes.key(of: renewal)) { continue }
            items.append(.renewal(index))
        }
    }

    /// Whether the bilibili node is told of the item; see `BilibiliSettings.renewalAgeMax`. An
    /// eviction is not told, because a bilibili node finds out by itself.
    private func isTold(_ item: Item, at now: Instant) -> Bool {
        let age: TimeSpan
        switch item {
        case .renewal(let index): age = changes.renewals[Int(index)].age
        case .record(let record):
            if record.kind == .cancelled { return true }
            // A bilibili node knows no records beside an instance. A drain reaches it as a status.
            guard let state = record.state else { return false }
            if state.withdrawnFor ?? .max < settings.withdrawalWindow { return true }
            let withdrawn = min(record.leastAge, state.listeningFor ?? .max)
            // A crash may be found late. What comes back with its mark renews no lease here.
            age = state.content.markedState == .critical ? withdrawn / 3 : withdrawn
        }
        return age.addingSaturated(now - start) < settings.renewalAgeMax
    }

    var isOver: Bool { next == items.count && underWay.isEmpty }
    var underWayCount: Int { underWay.count }

    /// The next write to send, which is known as `id` from now on; nil if all have been sent.
    mutating func write(sentAs id: UInt64, at now: Instant) -> BilibiliWrite? {
        while next < items.count, !isTold(items[next], at: now) { next += 1 }
        guard next < items.count else { return nil }
        let item = items[next]
        next += 1
        underWay[id] = item
        switch item {
        case .record(let record):
            return BilibiliWrite(
                key: record.key, region: settings.region,
                version: record.version, action: record.state.map { .register($0) } ?? .cancel,
                isSameZone: changes.isSameZone)
        case .renewal(let index):
            let renewal = changes.renewals[Int(index)]
            return BilibiliWrite(
                key: changes.key(of: renewal), region: settings.region, version: renewal.version,
                action: .renew,
                isSameZone: changes.isSameZone)
        }
    }

    /// `code`: what the bilibili node answered; nil if it could not take the write.
    mutating func answered(_ id: UInt64, code: Int?, _ record: Record?) {
        guard let item = underWay.removeValue(forKey: id) else { return }
        switch (item, code) {
        case (.renewal(let index), .some(-404)): reply.wanted.append(index)
        // The bilibili node holds a newer version, and says which.
        case (.renewal, .some(-409)): if let record { reply.newer.append(record) }
        // Any other failure of a renewal does no harm: the next renewal follows.
        case (.renewal, _): break
        // -404: the instance to deregister is not there.
        case (.record, .some(0)), (.record, .some(-404)): break
        case (.record(let record), _): reply.refused.append(record.key)
        }
    }
}
