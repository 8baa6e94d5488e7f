/// The drains that this node knows, by `InstanceKey.drain`. There are few of them, so some
/// functions walk all.
struct Drains {
    private struct Held {
        let record: Record
        let drain: Drain
        /// Monotonic.
        let begin: Int64
        /// Whether it keeps its instance out of traffic.
        var isOn: Bool
        /// Whether Go nodes were told so; nil if this node does not know.
        var isToldToGoNodes: Bool?
        /// When the drain ends, monotonic. After its end: when the drain is forgotten.
        var nextEnd: Int64 { begin.addingSaturated(isOn ? drain.length : drain.remembered) }
    }

    /// A comparison names all drains in one message.
    static let countMax = 1_000

    private var held: [InstanceKey: Held] = [:]
    /// When the next drain ends or is forgotten, monotonic.
    private(set) var nextEnd: Int64?
    /// The exclusive or of the digests of all drains.
    private(set) var sum: UInt64 = 0
    /// The keys of the drains that have changed, for the store.
    var changes = ChangedKeys()
    /// Whether drained instances get a `DrainMark`: from when a Go node is first heard of.
    var isMarking = false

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

    /// The instance with the mark of its drain, if it is drained.
    @inline(__always)
    func marking(_ instance: Instance) -> Instance {
        guard instance.isDrained, isMarking, let known = held[instance.key.drain] else {
            return instance
        }
        return instance.marked(
            DrainMark(
                version: instance.version, begin: known.record.version, length: known.drain.length))
    }

    func holds(_ key: InstanceKey) -> Bool { held[key] != nil }

    func record(of key: InstanceKey, at now: Int64) -> Record? {
        guard let known = held[key] else { return nil }
        var record = known.record
        record.silence = max(0, now - known.begin)
        return record
    }

    mutating func put(_ record: Record, _ drain: Drain, at now: Int64) {
        let isToldToGoNodes = held[record.key]?.isToldToGoNodes
        remove(record.key)
        held[record.key] = Held(
            record: record, drain: drain, begin: now - record.silence,
            isOn: record.silence < drain.length, isToldToGoNodes: isToldToGoNodes)
        sum ^= record.digest
        changes.append(record.key)
        findNextEnd()
    }

    /// Notes what Go nodes are told of the drained instance. Returns whether that is news.
    mutating func tellGoNodes(_ isDrained: Bool, of instance: InstanceKey) -> Bool {
        guard let known = held[instance.drain], known.isToldToGoNodes != isDrained else {
            return false
        }
        held[instance.drain]?.isToldToGoNodes = isDrained
        return true
    }

    /// Ends the drains whose time is over, and forgets those that nobody has to remember. Returns
    /// the keys of both.
    mutating func end(at now: Int64) -> [InstanceKey] {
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
        sum ^= known.record.digest
        changes.append(key)
    }

    private mutating func findNextEnd() { nextEnd = held.values.map(\.nextEnd).min() }
}
