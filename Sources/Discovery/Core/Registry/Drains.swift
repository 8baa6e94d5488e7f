/// The drains that this node knows, by `InstanceKey.drain`. There are few of them, so some
/// functions walk all.
struct Drains {
    private struct Held {
        let record: Record
        let drain: Drain
        let begin: Beginning
        /// Whether it keeps its instance out of traffic.
        var isOn: Bool
        /// When the drain ends. After its end: when the drain is forgotten.
        var nextEnd: Instant {
            begin.instant.addingSaturated(isOn ? drain.length : drain.remembered)
        }
    }

    /// Anti-entropy names all drains in one message.
    static let countMax = 1_000

    private var held: [InstanceKey: Held] = [:]
    /// When the next drain ends or is forgotten.
    private(set) var nextEnd: Instant?
    /// The exclusive or of the digests of all drains.
    private(set) var digest: UInt64 = 0
    /// The keys of the drains that have changed, for the store.
    var changes = ChangedKeys()

    /// Sorted, so that each run of a simulation has the same order.
    var keys: [InstanceKey] { keys { _ in true } }

    /// The keys of the drains in one application; with a `hostname`, only of that host.
    func keys(in app: AppKey, hostname: [UInt8]? = nil) -> [InstanceKey] {
        keys { key in
            let packed = key.packed.span
            if let hostname, !hostname.holdsSame(as: packed.extracting(key.hostname.range)) {
                return false
            }
            return app.packed.holdsSame(as: packed.extracting(key.application.range))
        }
    }

    private func keys(where isWanted: (InstanceKey) -> Bool) -> [InstanceKey] {
        held.keys.filter(isWanted).sorted { $0.packed.precedes($1.packed) }
    }

    var isFull: Bool { held.count >= Drains.countMax }
    /// The drains in effect.
    var activeCount: Int { held.values.count { $0.isOn } }

    /// Whether the instance is kept out of traffic.
    func isOn(_ instance: InstanceKey) -> Bool {
        !held.isEmpty && held[instance.drain]?.isOn == true
    }

    /// The version and the length of the instance's drain.
    func terms(of instance: InstanceKey) -> (version: Int64, length: Int64)? {
        held[instance.drain].map { ($0.record.version, $0.drain.length) }
    }

    func beginning(of key: InstanceKey) -> Beginning? { held[key]?.begin }

    func holds(_ key: InstanceKey) -> Bool { held[key] != nil }

    func record(of key: InstanceKey, at now: Instant) -> Record? {
        held[key].map { $0.begin.dating($0.record, at: now) }
    }

    mutating func put(_ record: Record, _ drain: Drain, from begin: Beginning, at now: Instant) {
        remove(record.key)
        held[record.key] = Held(
            record: record, drain: drain, begin: begin, isOn: now - begin.instant < drain.length)
        digest ^= begin.digest(of: record)
        changes.append(record.key)
        findNextEnd()
    }

    /// Corrects the versions above `limit`, which a wrong clock has made. Returns their keys.
    mutating func restamp(after limit: Int64, _ corrected: (Int64) -> Int64, at now: Instant)
        -> [InstanceKey]
    {
        keys.filter { key in
            guard let old = held[key], old.record.version > limit else { return false }
            var record = old.record
            record.version = corrected(record.version)
            put(record, old.drain, from: old.begin, at: now)
            return true
        }
    }

    /// Ends the drains whose time is over, and forgets those that nobody has to remember. Returns
    /// the keys of both.
    mutating func end(at now: Instant) -> [InstanceKey] {
        guard let nextEnd, nextEnd <= now else { return [] }
        let ended = keys.filter { (held[$0]?.nextEnd ?? .max) <= now }
        for key in ended {
            held[key]?.isOn = false
            if let end = held[key]?.nextEnd, end <= now { remove(key) }
        }
        findNextEnd()
        return ended
    }

    private mutating func remove(_ key: InstanceKey) {
        guard let known = held.removeValue(forKey: key) else { return }
        digest ^= known.begin.digest(of: known.record)
        changes.append(key)
    }

    private mutating func findNextEnd() { nextEnd = held.values.map(\.nextEnd).min() }
}
