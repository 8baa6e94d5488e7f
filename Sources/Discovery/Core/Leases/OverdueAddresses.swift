/// The places that overdue instances may have left: their addresses, and their place in an app and
/// a zone. Entries are not removed when an instance renews or goes; `first` and `sweep` drop them.
struct Vacancies {
    /// Outdated unless the slot's lease still has this time, and no exemption.
    struct Entry {
        let slot: Slot
        let renewed: Instant
    }

    /// By a hash of the place, the oldest heartbeat first. No result depends on the table's order.
    private var entries: [UInt64: [Entry]] = [:]
    private var entryCount = 0
    /// By the hash of app and zone: when instances left in other ways. A newcomer makes up for
    /// these first, so a deploy during a partition replaces no instance that has only lost its
    /// heartbeats.
    private var departures: [UInt64: Queue<WallTime>] = [:]
    private var departureCount = 0
    /// When the next sweep is due; nil if nothing is kept.
    private(set) var nextSweep: Instant?

    /// Further overdue instances stay protected: so many are a partition.
    static let countMax = 100_000
    private static let sweepInterval = 10 * TimeSpan.second

    var isEmpty: Bool { entryCount == 0 }
    var byteCount: Int {
        (entryCount + departureCount) * 16 + (entries.count + departures.count) * 96
    }

    mutating func add(_ entry: Entry, at place: UInt64, now: Instant) {
        if entryCount >= Self.countMax { return }
        let position = position(after: entry.renewed, at: place)
        entries[place, default: []].insert(entry, at: position)
        entryCount += 1
        nextSweep = nextSweep ?? now.addingSaturated(Self.sweepInterval)
    }

    mutating func addDeparture(from place: UInt64, at now: Moment) {
        if departureCount >= Self.countMax { return }
        departures[place, default: Queue()].append(now.wall)
        departureCount += 1
        nextSweep = nextSweep ?? now.monotonic.addingSaturated(Self.sweepInterval)
    }

    /// The slot of the instance with the oldest heartbeat at this place, among the instances that
    /// renewed after `time`.
    mutating func first(at place: UInt64, after time: Instant = .min, in leases: Leases) -> Slot? {
        entry(from: position(after: time, at: place), at: place, leases)?.slot
    }

    /// Whether several instances at this place have stopped their heartbeats.
    mutating func isShared(_ place: UInt64, in leases: Leases) -> Bool {
        entry(from: 0, at: place, leases) != nil && entry(from: 1, at: place, leases) != nil
    }

    /// Drops the outdated entries from `start` on, and returns the one that is there then.
    private mutating func entry(from start: Int, at place: UInt64, _ leases: Leases) -> Entry? {
        guard let count = entries[place]?.count else { return nil }
        let end = entries[place]?[start...].firstIndex { Self.isValid($0, leases) } ?? count
        entries[place]?.removeSubrange(start..<end)
        entryCount -= end - start
        return end < count ? entries[place]?[start] : nil
    }

    private func position(after time: Instant, at place: UInt64) -> Int {
        guard let list = entries[place] else { return 0 }
        var (low, high) = (0, list.count)
        while low < high {
            let middle = (low + high) / 2
            if list[middle].renewed > time { high = middle } else { low = middle + 1 }
        }
        return low
    }

    /// Uses up one departure that is no older than `time`. Returns false if there is none.
    mutating func takeDeparture(from place: UInt64, since time: WallTime) -> Bool {
        while let departure = departures[place]?.popFirst() {
            departureCount -= 1
            if departure >= time { return true }
        }
        return false
    }

    /// Drops outdated entries, and the departures before `time` from places without an entry.
    mutating func sweep(_ leases: Leases, departedBefore time: WallTime, at now: Instant) {
        entries = entries.mapValues { $0.filter { Self.isValid($0, leases) } }.filter {
            !$1.isEmpty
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
        return leases.isOverdue(entry.slot) && leases.heartbeats[entry.slot].time == entry.renewed
            && lease.uncounted == nil
    }
}
