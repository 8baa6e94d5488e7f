/// The places that overdue instances may have left: their addresses, and their place in an app and
/// a zone. Entries are not removed when an instance renews or goes; `first` and `sweep` drop them.
struct Vacancies {
    /// Outdated unless the slot's lease still has this time, and no exemption.
    struct Entry {
        let slot: UInt32
        let renewed: Int64
    }

    /// By a hash of the place, the longest silent first. No result depends on the table's order.
    private var entries: [UInt64: Queue<Entry>] = [:]
    private var entryCount = 0
    /// By the hash of app and zone: when instances left in other ways, wall nanoseconds. A newcomer
    /// makes up for these first, so a deploy during a partition replaces no silent instance.
    private var departures: [UInt64: Queue<Int64>] = [:]
    private var departureCount = 0
    /// When the next sweep is due, monotonic; nil if nothing is kept.
    private(set) var nextSweep: Int64?

    /// Further overdue instances stay protected: so many are a partition.
    private static let countMax = 100_000
    private static let sweepInterval = 10 * Duration.second

    var isEmpty: Bool { entryCount == 0 }
    var byteCount: Int {
        (entryCount + departureCount) * 16 + (entries.count + departures.count) * 96
    }

    mutating func add(_ entry: Entry, at place: UInt64, now: Int64) {
        if entryCount >= Self.countMax { return }
        entries[place, default: Queue()].insert(entry) { $0.renewed > entry.renewed }
        entryCount += 1
        nextSweep = nextSweep ?? now.addingSaturated(Self.sweepInterval)
    }

    mutating func addDeparture(from place: UInt64, at now: Moment) {
        if departureCount >= Self.countMax { return }
        departures[place, default: Queue()].append(now.wall)
        departureCount += 1
        nextSweep = nextSweep ?? now.monotonic.addingSaturated(Self.sweepInterval)
    }

    /// The slot of the instance that has been silent at this place for the longest time.
    mutating func first(at place: UInt64, in leases: Leases) -> UInt32? {
        while let entry = entries[place]?.first {
            if Self.isValid(entry, leases) { return entry.slot }
            _ = entries[place]?.popFirst()
            entryCount -= 1
        }
        return nil
    }

    /// Uses up one departure that is no older than `time`. Returns false if there is none.
    mutating func takeDeparture(from place: UInt64, since time: Int64) -> Bool {
        while let departure = departures[place]?.popFirst() {
            departureCount -= 1
            if departure >= time { return true }
        }
        return false
    }

    /// Drops outdated entries, and the departures before `time` from places without an entry.
    mutating func sweep(_ leases: Leases, departedBefore time: Int64, at now: Int64) {
        entries = entries.compactMapValues { queue in
            var queue = queue
            queue.removeAll { !Self.isValid($0, leases) }
            return queue.isEmpty ? nil : queue
        }
        for place in Array(departures.keys) where entries[place] == nil {
            departures[place]?.removeAll { $0 < time }
            if departures[place]?.isEmpty == true { departures[place] = nil }
        }
        entryCount = entries.values.reduce(0) { $0 + $1.count }
        departureCount = departures.values.reduce(0) { $0 + $1.count }
        let isKept = entryCount + departureCount > 0
        nextSweep = isKept ? now.addingSaturated(Self.sweepInterval) : nil
    }

    private static func isValid(_ entry: Entry, _ leases: Leases) -> Bool {
        let lease = leases[entry.slot]
        return leases.isOverdue(entry.slot) && lease.renewed == entry.renewed
            && lease.exemption == nil
    }
}
