/// The high lane is served first and gets the most sockets, so that probes which may well time out
/// delay no others. The other two lanes take turns, so that neither outage hides the other.
enum ProbeLane: Int, CaseIterable {
    case high, normal, low
}

/// The bounds of a `ProbeScheduler`. Arrays are by lane.
struct ProbeLimits {
    /// How many sockets may be in use once a probe has begun.
    let sockets: [Int]
    /// The cost that may begin in one `window`. With a single number, all lanes share it.
    let budgets: [Int]

    static let window = 10 * TimeSpan.millisecond
    /// A target gets so many probes at once, and in one `targetWindow`.
    static let perTargetMax = 4
    static let targetWindow = 100 * TimeSpan.millisecond
    /// An instance with more addresses that may be called has no crash detection.
    static let addressesMax = 8
    /// A TLS handshake takes the loop for a millisecond, so only 200 may begin in a second.
    static let tlsCost = 25

    /// 50,000 probes a second after signs of a crash, and 1,000 in each other lane.
    static let crashDetection = ProbeLimits(
        sockets: ProbeLane.allCases.map { Probe.socketsMax - addressesMax * $0.rawValue },
        budgets: [500, 10, 10])

    /// So many runs of checks may wait on spare files, besides those on the reserved ones.
    static let borrowedMax = 8_192
    /// The memory for instances allows one borrowed socket for each so many bytes.
    static let borrowedSocketBytes = 32 * 1_024

    /// 5,000 runs a second.
    static func checks(socketsMax: Int, borrowed: Int = 0) -> ProbeLimits {
        let slow = socketsMax / 2 + borrowed * 3 / 4
        return ProbeLimits(sockets: [socketsMax + borrowed, slow, slow], budgets: [50])
    }
}

/// Bounds the connections to instances in number and rate. Crash detection and checks have one
/// each, so that neither can starve the other.
struct ProbeScheduler<Item> {
    private struct Flight {
        /// Nil if the result does not matter any more.
        var item: Item?
        let sockets: Int
        let target: UInt64?
    }

    var limits: ProbeLimits
    private var waiting = ProbeLane.allCases.map { _ in Queue<Item>() }
    /// The lanes in the order in which they are served next.
    private var order = ProbeLane.allCases
    private var spent: [Int]
    private var windowEnd = Instant.min
    /// No result depends on the order of these tables.
    private var flights: [UInt64: Flight] = [:]
    private var flightsByTarget: [UInt64: Int] = [:]
    private var startsByTarget: [UInt64: Int] = [:]
    private var targetWindowEnd = Instant.min
    private(set) var sockets = 0
    private var lastID: UInt64 = 0
    /// How many items wait.
    private(set) var count = 0

    init(_ limits: ProbeLimits) { (self.limits, spent) = (limits, limits.budgets.map { _ in 0 }) }

    mutating func append(_ item: Item, to lane: ProbeLane) {
        waiting[lane.rawValue].append(item)
        count += 1
    }

    /// When `pop` has an item; nil if none waits, or only the end of a probe makes room.
    /// `needs`: how many sockets the probe of an item takes.
    func nextDue(needs: (Item) -> Int = { _ in 1 }) -> Instant? {
        if count == 0 { return nil }
        let ready = ProbeLane.allCases.filter { hasSockets($0, needs) }
        return ready.isEmpty ? nil : ready.contains(where: hasBudget) ? .min : windowEnd
    }

    /// The next item that may be probed now. The caller charges its cost.
    mutating func pop(at now: Instant, needs: (Item) -> Int = { _ in 1 })
        -> (item: Item, lane: ProbeLane)?
    {
        if now >= windowEnd {
            windowEnd = now.addingSaturated(ProbeLimits.window)
            for index in spent.indices { spent[index] = 0 }
        }
        if count == 0 { return nil }
        for lane in order where hasSockets(lane, needs) && hasBudget(lane) {
            guard let item = waiting[lane.rawValue].popFirst() else { continue }
            if lane == order[1] { order.swapAt(1, 2) }
            count -= 1
            return (item, lane)
        }
        return nil
    }

    mutating func charge(_ cost: Int, to lane: ProbeLane) { spent[budget(of: lane)] += cost }

    /// Counts a start at the target, which is the hash of a host and a port. False if it has had
    /// enough.
    mutating func admits(_ target: UInt64, at now: Instant) -> Bool {
        if now >= targetWindowEnd {
            (targetWindowEnd, startsByTarget) = (now.addingSaturated(ProbeLimits.targetWindow), [:])
        }
        let load = max(flightsByTarget[target] ?? 0, startsByTarget[target] ?? 0)
        if load >= ProbeLimits.perTargetMax { return false }
        startsByTarget[target, default: 0] += 1
        return true
    }

    /// Returns the ID of the probe. IDs follow the time, so a node that has started over takes no
    /// earlier probe's result.
    mutating func begin(_ item: Item, sockets: Int = 1, target: UInt64? = nil, at now: Instant)
        -> UInt64
    {
        lastID = max(lastID + 1, UInt64(clamping: now.nanoseconds))
        flights[lastID] = Flight(item: item, sockets: sockets, target: target)
        self.sockets += sockets
        if let target { flightsByTarget[target, default: 0] += 1 }
        return lastID
    }

    /// Returns the item that waits for the result.
    mutating func end(_ id: UInt64) -> Item? {
        guard let flight = flights.removeValue(forKey: id) else { return nil }
        sockets -= flight.sockets
        if let target = flight.target { flightsByTarget.add(-1, to: target) }
        return flight.item
    }

    mutating func ignoreResults(where isOutdated: (Item) -> Bool) {
        if flights.isEmpty { return }
        for id in flights.filter({ $1.item.map(isOutdated) == true }).keys {
            flights[id]?.item = nil
        }
    }

    private func budget(of lane: ProbeLane) -> Int { min(lane.rawValue, spent.count - 1) }

    private func hasBudget(_ lane: ProbeLane) -> Bool {
        spent[budget(of: lane)] < limits.budgets[budget(of: lane)]
    }

    private func hasSockets(_ lane: ProbeLane, _ needs: (Item) -> Int) -> Bool {
        guard let item = waiting[lane.rawValue].first else { return false }
        return sockets + needs(item) <= limits.sockets[lane.rawValue]
    }
}
