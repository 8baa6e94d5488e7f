/// Which instances of an app have changed lately. Kept while clients ask for deltas.
struct DeltaLog {
    /// A client that is further behind gets the whole list. This also bounds the work for a delta.
    static let countMax = 256

    /// The oldest change that a delta can start from.
    private(set) var oldest: UInt64
    /// A nil key: the schedule.
    private var entries = Queue<(change: UInt64, key: InstanceKey?)>()

    /// Whether a client has asked since the views of the app were last aged.
    var isAsked = true

    /// Roughly the memory of an entry, with the key of an instance that has gone.
    static let entryBytes = 150

    var count: Int { entries.count }

    init(from change: UInt64) { oldest = change }

    /// `countMax`: a small app needs no long delta log, because its list is as short.
    mutating func append(_ key: InstanceKey?, change: UInt64, countMax: Int) {
        entries.append((change, key))
        while entries.count > min(countMax, Self.countMax), let dropped = entries.popFirst() {
            oldest = dropped.change
        }
    }

    func count(after change: UInt64) -> Int { entries.all.count { $0.change > change } }

    /// Each key once, in the order of zone and hostname.
    func changes(after change: UInt64) -> (keys: [InstanceKey], hasSchedule: Bool) {
        let later = entries.all.filter { $0.change > change }.map(\.key)
        let keys = Set(later.compactMap(\.self)).sorted { one, other in
            let zones = (one.packed[one.zone.range], other.packed[other.zone.range])
            return zones.0 == zones.1
                ? one.isHostPreceding(other) : zones.0.lexicographicallyPrecedes(zones.1)
        }
        return (keys, later.contains(nil))
    }
}
