/// The instances that are gone, and the rule for which of them may come back.
///
/// When a client dies, every node evicts its instance by itself. But a node that was paused has
/// heard no client, and would bring the instance back. So an evicted instance is admitted only if
/// its client has been heard since. `PauseDetector` has the rules for the paused node's side.
struct Removals {
    enum Admission: Equatable {
        case admitted
        /// A tombstone may have been dropped, so only a renewal can bring the instance in.
        case unproven
        case cancelled(Record)
        /// `heartbeatAge`: as it was judged, with the time that the message may have waited.
        case evicted(heartbeatAge: Int64)
    }

    private var cancels: Tombstones
    private var evictions: Tombstones
    private var lapsed = LapsedRecords()
    var orders = CancelledOrders()
    private let overdueAfter: Int64
    private let lapsedLifetime: Int64

    init(settings: NodeSettings, hashSeed: UInt64) {
        cancels = Tombstones(settings: settings, hashSeed: hashSeed)
        cancels.changes.isOn = settings.hasStore
        evictions = cancels
        (overdueAfter, lapsedLifetime) = (settings.overdueAfter, settings.protectionCeiling)
    }

    var cancelCount: Int { cancels.count }
    var count: Int { cancels.count + evictions.count }
    var droppedCount: Int { cancels.dropped + evictions.dropped }
    var lapsedBytes: Int { lapsed.byteCount }
    var cancelledKeys: [InstanceKey] { cancels.keys }
    var evictedKeys: [InstanceKey] { evictions.keys }

    @inline(__always)
    var nextDue: Instant? { earlier(cancels.nextDue, evictions.nextDue) }

    func cancel(of key: InstanceKey, at now: Instant) -> Record? {
        cancels.record(of: key, .cancelled, at: now)
    }

    func eviction(of key: InstanceKey, at now: Instant) -> Record? {
        evictions.record(of: key, .evicted, at: now)
    }

    /// The eviction with the instance that it has ended, for the store.
    func storedEviction(of key: InstanceKey, at now: Instant) -> Record? {
        lapsed.completing(eviction(of: key, at: now))
    }

    func cancelVersion(of key: InstanceKey, at now: Instant) -> Int64? {
        cancels.version(of: key, at: now)
    }

    func evictionVersion(of key: InstanceKey, at now: Instant) -> Int64? {
        evictions.version(of: key, at: now)
    }

    func holds(_ key: InstanceKey, at now: Instant) -> Bool {
        cancelVersion(of: key, at: now) != nil || evictionVersion(of: key, at: now) != nil
    }

    /// The last record of an evicted instance, unless it has been cancelled since.
    func lapsedRecord(of key: InstanceKey, at now: Instant) -> Record? {
        lapsed[key].flatMap { cancelVersion(of: key, at: now) ?? .min < $0.version ? $0 : nil }
    }

    /// `age`: how long ago another node took the cancel. `isLasting`: of a permanent instance.
    mutating func addCancel(
        _ key: InstanceKey, version: Int64, age: Int64, isLasting: Bool, at now: Instant
    ) {
        cancels.bury(key, version: version, age: age, isLasting: isLasting, at: now)
    }

    mutating func addEviction(_ key: InstanceKey, version: Int64, at now: Instant) {
        evictions.bury(key, version: version, at: now)
    }

    mutating func keepLapsed(_ record: Record, at now: Instant) {
        lapsed.add(record, until: now.addingSaturated(lapsedLifetime))
    }

    /// Takes an eviction from the store, with the instance that it has ended.
    mutating func restoreEviction(_ record: Record, at now: Instant) {
        evictions.bury(record.key, version: record.version, age: record.silence, at: now)
        guard let state = record.lapsed?.state else { return }
        keepLapsed(
            Record(key: record.key, version: record.version, kind: .instance(state)), at: now)
    }

    /// Called when the instance is back.
    mutating func forget(_ key: InstanceKey) {
        forgetCancel(of: key)
        evictions.forget(key)
        lapsed.forget(key)
    }

    mutating func forgetCancel(of key: InstanceKey) { cancels.forget(key) }

    /// Decides on an instance that the registry lacks. After a cancel its register must be newer.
    /// After an eviction its client must not be overdue, or must have been heard since in a newer
    /// version.
    mutating func admit(
        _ key: InstanceKey, version: Int64, registerVersion: Int64? = nil, heartbeatAge: Int64,
        _ declared: Declarations = Declarations(), in step: borrowing Step
    ) -> Admission {
        if let cancel = cancel(of: key, at: step.now), cancel.version >= registerVersion ?? version
        {
            return .cancelled(cancel)
        }
        if declared.lifetime == .permanent { return .admitted }
        guard let evicted = evictions.version(of: key, at: step.now) else {
            let heard = step.now - max(0, heartbeatAge)
            let mayBeDead =
                cancels.mayHaveDropped(heard: heard) || evictions.mayHaveDropped(heard: heard)
            return mayBeDead ? .unproven : .admitted
        }
        // A newer version shows that the client has registered again, however long the message has
        // waited.
        let age = heartbeatAge.addingSaturated(evicted >= version ? step.input.age : 0)
        if (0..<declared.overdueAfter(usual: overdueAfter)).contains(age) { return .admitted }
        if evicted < version, age <= evictions.age(of: key, at: step.now) { return .admitted }
        evictions.raise(key, to: version)
        return .evicted(heartbeatAge: age)
    }

    mutating func expire(at now: Instant) {
        cancels.expire(at: now)
        evictions.expire(at: now)
        lapsed.expire(at: now)
    }

    /// Corrects the versions above `limit`, which a wrong clock has made.
    mutating func restamp(
        after limit: Int64, _ corrected: (Int64) -> Int64, lapsed redated: (Record) -> Record
    ) {
        cancels.renumber(after: limit, corrected)
        evictions.renumber(after: limit, corrected)
        lapsed.restamp(redated)
    }

    mutating func takeChanges() -> [InstanceKey] {
        cancels.changes.take() + evictions.changes.take()
    }
}
