/// Bounds the runs of checks in number and rate, overall and for each target.
struct CheckQueue {
    /// In the order in which they are served. The last two get only half of the sockets.
    enum Lane: Int, CaseIterable {
        case usual
        /// The run may well time out.
        case slow
        /// The instance has been silent for long. However many such there are, they delay no other.
        case dead
    }

    struct Item {
        let timer: UInt32
        /// `CheckedInstance.serial` when the run was due.
        let serial: UInt64
        /// The hash of host and port.
        let target: UInt64
        /// The share of a window that the run takes.
        let cost: Int
    }

    /// 5,000 runs a second. A TLS handshake takes the loop for a millisecond, so 200 of those.
    static let costPerWindow = 50
    static let tlsCost = 25
    static let window = 10 * Duration.millisecond
    /// A target gets so many runs at once, and in a tenth of a second.
    static let perTargetMax = 4
    static let targetWindow = 100 * Duration.millisecond

    private let socketsMax: Int
    /// By lane.
    private var waiting = Lane.allCases.map { _ in Queue<Item>() }
    /// The tables are never walked: their order differs from run to run.
    private var flights: [UInt64: Item] = [:]
    private var flightsByTarget: [UInt64: Int] = [:]
    private var startsByTarget: [UInt64: Int] = [:]
    private var targetWindowEnd = Int64.min
    private var spent = 0
    private var windowEnd = Int64.min
    private var lastID: UInt64 = 0

    init(socketsMax: Int) { self.socketsMax = socketsMax }

    var count: Int { waiting.reduce(0) { $0 + $1.count } }

    /// When `pop` has an item; nil if none waits, or only the end of a run makes room.
    var nextDue: Int64? {
        guard readyLane != nil else { return nil }
        return spent < Self.costPerWindow ? .min : windowEnd
    }

    private var readyLane: Lane? {
        if !waiting[Lane.usual.rawValue].isEmpty, flights.count < socketsMax { return .usual }
        guard flights.count < socketsMax / 2 else { return nil }
        if !waiting[Lane.slow.rawValue].isEmpty { return .slow }
        return waiting[Lane.dead.rawValue].isEmpty ? nil : .dead
    }

    mutating func append(_ item: Item, to lane: Lane) { waiting[lane.rawValue].append(item) }

    mutating func pop(at now: Int64) -> Item? {
        if now >= windowEnd { (windowEnd, spent) = (now.addingSaturated(Self.window), 0) }
        guard spent < Self.costPerWindow, let lane = readyLane else { return nil }
        return waiting[lane.rawValue].popFirst()
    }

    /// Returns the id of the run; nil if its target has had enough.
    mutating func begin(_ item: Item, at now: Int64) -> UInt64? {
        if now >= targetWindowEnd {
            (targetWindowEnd, startsByTarget) = (now.addingSaturated(Self.targetWindow), [:])
        }
        let load = max(flightsByTarget[item.target] ?? 0, startsByTarget[item.target] ?? 0)
        if load >= Self.perTargetMax { return nil }
        flightsByTarget[item.target, default: 0] += 1
        startsByTarget[item.target, default: 0] += 1
        spent += item.cost
        lastID += 1
        flights[lastID] = item
        return lastID
    }

    mutating func end(_ id: UInt64) -> Item? {
        guard let item = flights.removeValue(forKey: id) else { return nil }
        let left = flightsByTarget[item.target, default: 1] - 1
        flightsByTarget[item.target] = left == 0 ? nil : left
        return item
    }
}
