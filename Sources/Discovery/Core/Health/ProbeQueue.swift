/// Bounds probes in number and rate. Urgent ones go first, and always find some sockets free.
struct ProbeQueue {
    enum Lane: Int, CaseIterable {
        /// There is a sign of a crash.
        case urgent
        /// The first probe of a new instance, or of a late one.
        case routine
        /// An earlier probe has found nothing, so this one may well time out too.
        case repeated

        /// How many sockets may be in use when a probe of this lane has begun.
        var socketsMax: Int { Probe.socketsMax - ProbeQueue.addressesMax * rawValue }
        /// How many probes may begin in one window: 50,000 and 1,000 a second.
        var startsMax: Int { self == .urgent ? 500 : 10 }
    }

    private struct Flight {
        let id: UInt64
        /// Nil if the results do not matter any more.
        var slot: UInt32?
        let sockets: Int
    }

    /// An instance with more addresses that may be called is not watched.
    static let addressesMax = 8
    static let window = 10 * Duration.millisecond

    /// By lane.
    private var waiting = Lane.allCases.map { _ in Queue<UInt32>() }
    private var starts = Lane.allCases.map { _ in 0 }
    private var windowEnd = Int64.min
    private var flights: [Flight] = []
    private var sockets = 0
    private var lastID: UInt64 = 0
    private(set) var count = 0

    /// When `pop` has a slot; nil if none waits, or only the end of a probe makes room.
    /// `needs`: how many sockets the probe of a slot takes.
    func nextDue(needs: (UInt32) -> Int) -> Int64? {
        let ready = Lane.allCases.filter { isReady($0, needs) }
        if ready.isEmpty { return nil }
        return ready.contains { starts[$0.rawValue] < $0.startsMax } ? .min : windowEnd
    }

    mutating func append(_ slot: UInt32, to lane: Lane) {
        waiting[lane.rawValue].append(slot)
        count += 1
    }

    /// The next slot that may be probed now.
    mutating func pop(at now: Int64, needs: (UInt32) -> Int) -> (slot: UInt32, lane: Lane)? {
        if now >= windowEnd {
            (windowEnd, starts) = (now.addingSaturated(Self.window), starts.map { _ in 0 })
        }
        for lane in Lane.allCases
        where isReady(lane, needs) && starts[lane.rawValue] < lane.startsMax {
            guard let slot = waiting[lane.rawValue].popFirst() else { continue }
            starts[lane.rawValue] += 1
            count -= 1
            return (slot, lane)
        }
        return nil
    }

    private func isReady(_ lane: Lane, _ needs: (UInt32) -> Int) -> Bool {
        waiting[lane.rawValue].first.map { sockets + needs($0) <= lane.socketsMax } ?? false
    }

    mutating func begin(_ slot: UInt32, _ addresses: [[UInt8]]) -> Probe {
        lastID += 1
        flights.append(Flight(id: lastID, slot: slot, sockets: addresses.count))
        sockets += addresses.count
        return Probe(id: lastID, addresses: addresses)
    }

    /// Returns the slot that waits for the results.
    mutating func end(_ id: UInt64) -> UInt32? {
        guard let index = flights.firstIndex(where: { $0.id == id }) else { return nil }
        sockets -= flights[index].sockets
        return flights.remove(at: index).slot
    }

    mutating func ignoreResults(for slot: UInt32) {
        for index in flights.indices where flights[index].slot == slot { flights[index].slot = nil }
    }
}
