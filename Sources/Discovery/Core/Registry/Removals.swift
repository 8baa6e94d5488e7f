/// The instances that are gone, and the rule for which of them may come back.
///
/// When a client dies, every node evicts its instance by itself. But a node that was paused has
/// received no heartbeats, and would bring the instance back. So an evicted instance is admitted
/// only if its client has sent a heartbeat since. `PauseDetector` has the rules for the paused
/// node's side.
struct Removals {
    enum Admission: Equatable {
        case admitted
        /// A tombstone may have been dropped, so only a renewal can bring the instance in.
        case unproven
        case cancelled(Record)
        case evicted
    }

    private var cancels: Tombstones
    /// An eviction holds the last record if a peer may have missed it, or if it has a maintenance
    /// or an override. If the client sends a heartbeat again, the instance returns as it was last
    /// written.
    private var evictions: Tombstones
    /// These tombstones keep no instance out, and are neither stored nor replicated. They hold the
    /// last records of an outdated store's instances, and of services that may have moved.
    private var passive: Tombstones
    private let overdueAfter: TimeSpan
    /// How long a last record is used: for as long as a peer may keep the instance.
    private let ceiling: TimeSpan
    /// The part of `forgottenUntil` that does not come from `cancels`.
    private var otherwiseForgottenUntil = RecordVersion.zero

    init(settings: NodeSettings, hashSeed: UInt64) {
        (overdueAfter, ceiling) = (settings.overdueAfter, settings.protectionCeiling)
        func table(_ lifetime: TimeSpan) -> Tombstones {
            Tombstones(lifetime: lifetime, settings: settings, hashSeed: hashSeed)
        }
        cancels = table(settings.tombstoneLifetime)
        evictions = table(max(settings.tombstoneLifetime, ceiling))
        passive = table(ceiling)
        (cancels.changes.isOn, evictions.changes.isOn) = (settings.hasStore, settings.hasStore)
    }

    var cancelCount: Int { cancels.count }
    var count: Int { cancels.count + evictions.count }
    var droppedCount: Int { cancels.dropped + evictions.dropped }
    var byteCount: Int {
        (count + passive.count) * 250 + evictions.recordBytes + passive.recordBytes
    }
    /// The latest removal of a permanent instance or a traffic rule that this node or a peer has
    /// forgotten. A store from before would undo it.
    var forgottenUntil: RecordVersion { max(cancels.forgottenUntil, otherwiseForgottenUntil) }
    var cancelledKeys: [InstanceKey] { cancels.keys }
    var evictedKeys: [InstanceKey] { evictions.keys }

    @inline(__always)
    var nextDue: Instant? { earlier(cancels.nextDue, evictions.nextDue) }

    /// A page of the tombstones of permanent instances, the oldest first. It has all tombstones of
    /// its last version, so that the next page begins after that version.
    func lasting(after version: RecordVersion, bytesMax: Int, at now: Instant) -> [Record] {
        var (records, size) = ([Record](), 0)
        for key in cancels.lastingKeys(after: version) {
            guard let record = cancel(of: key, at: now) else { continue }
            if size >= bytesMax, record.version != records.last?.version { break }
            records.append(record)
            size += record.sizeEstimate
        }
        return records
    }

    func cancel(of key: InstanceKey, at now: Instant) -> Record? {
        cancels.record(of: key, .cancelled, at: now)
    }

    func eviction(of key: InstanceKey, at now: Instant) -> Record? {
        evictions.record(of: key, .evicted, at: now)
    }

    /// The eviction with the instance that it has ended, for the store.
    func storedEviction(of key: InstanceKey, at now: Instant) -> Record? {
        var eviction = eviction(of: key, at: now)
        if let last = evictions.lastRecord(of: key, at: now), last.version == eviction?.version {
            eviction?.last = last.state.map(Record.Last.instance)
        }
        return eviction
    }

    func cancelVersion(of key: InstanceKey, at now: Instant) -> RecordVersion? {
        cancels.version(of: key, at: now)
    }

    func evictionVersion(of key: InstanceKey, at now: Instant) -> RecordVersion? {
        evictions.version(of: key, at: now)
    }

    func holds(_ key: InstanceKey, at now: Instant) -> Bool {
        cancelVersion(of: key, at: now) != nil || evictionVersion(of: key, at: now) != nil
    }

    /// The last record of an instance that is gone, unless it has been deregistered since.
    func lastRecord(of key: InstanceKey, at now: Instant) -> Record? {
        let evicted = evictions.lastRecord(of: key, at: now)
        let isRecent = evicted != nil && evictions.age(of: key, at: now) < ceiling
        let last = isRecent ? evicted : passive.lastRecord(of: key, at: now)
        return last.flatMap { cancelVersion(of: key, at: now) ?? .min < $0.version ? $0 : nil }
    }

    /// The last record of the service with this name, if it has moved. A move deregisters the old
    /// address within 1 µs of the new registration; a separate deregistration does not.
    func service(_ name: InstanceKey, movedAt registered: WallTime, now: Instant) -> Record? {
        guard let cancelled = passive.version(of: name, at: now),
            cancelled.isOfSameWrite(as: RecordVersion(at: registered))
        else { return nil }
        return passive.lastRecord(of: name, at: now)
    }

    /// `age`: how long ago another node took the deregistration. `isLasting`: of a permanent
    /// instance.
    mutating func addCancel(
        _ key: InstanceKey, version: RecordVersion, age: TimeSpan, isLasting: Bool, at now: Instant
    ) {
        cancels.bury(key, version: version, age: age, isLasting: isLasting, at: now)
    }

    mutating func addEviction(
        _ key: InstanceKey, version: RecordVersion, last: Record?, at now: Instant
    ) {
        evictions.bury(key, version: version, last: last, at: now)
    }

    /// Holds a last record under this key or name, without keeping any instance out.
    mutating func keep(_ last: Record, as key: InstanceKey, version: RecordVersion, at now: Instant)
    {
        passive.bury(key, version: version, last: last, at: now)
    }

    /// Takes an eviction from the store.
    mutating func restoreEviction(_ record: Record, at now: Instant) {
        let (key, version) = (record.key, record.version)
        let last = record.last.map { Record(key: key, version: version, kind: .instance($0.state)) }
        evictions.bury(key, version: version, age: record.age, last: last, at: now)
    }

    mutating func noteForgotten(until version: RecordVersion) {
        otherwiseForgottenUntil = max(otherwiseForgottenUntil, version)
    }

    /// Called when the instance is back.
    mutating func forget(_ key: InstanceKey) {
        forgetCancel(of: key)
        evictions.forget(key)
        passive.forget(key)
    }

    mutating func forgetCancel(of key: InstanceKey) { cancels.forget(key) }

    /// Decides on an instance that the registry lacks. After a deregistration its registration must
    /// be newer. After an eviction its client must not be overdue, or must have sent a heartbeat
    /// since in a newer version.
    mutating func admit(
        _ key: InstanceKey, version: RecordVersion, registerVersion: RecordVersion? = nil,
        heartbeatAge: TimeSpan,
        _ declared: Declarations = Declarations(), in step: borrowing Step
    ) -> Admission {
        if let cancel = cancel(of: key, at: step.now), cancel.version >= registerVersion ?? version
        {
            return .cancelled(cancel)
        }
        if declared.lifetime == .permanent { return .admitted }
        guard let evicted = evictions.version(of: key, at: step.now) else {
            let heard = step.now - max(.zero, heartbeatAge)
            let mayBeDead =
                cancels.mayHaveDropped(of: key, heard: heard)
                || evictions.mayHaveDropped(of: key, heard: heard)
            return mayBeDead ? .unproven : .admitted
        }
        // A newer version shows that the client has registered again, however long the message has
        // waited.
        let age = heartbeatAge.addingSaturated(evicted >= version ? step.input.age : .zero)
        if (.zero..<declared.overdueAfter(usual: overdueAfter)).contains(age) { return .admitted }
        if evicted < version, age <= evictions.age(of: key, at: step.now) { return .admitted }
        evictions.raise(key, to: version)
        return .evicted
    }

    mutating func expire(at now: Instant) {
        cancels.expire(at: now)
        evictions.expire(at: now)
        passive.expire(at: now)
    }

    /// Corrects the versions that a wrong clock has made.
    mutating func restamp(
        _ corrected: (RecordVersion) -> RecordVersion, records redated: (Record) -> Record
    ) {
        otherwiseForgottenUntil = corrected(otherwiseForgottenUntil)
        cancels.restamp(corrected, records: redated)
        evictions.restamp(corrected, records: redated)
        passive.restamp(corrected, records: redated)
    }

    mutating func takeChanges() -> [InstanceKey] {
        cancels.changes.take() + evictions.changes.take()
    }
}
