/// An instance with checks, as every node holds it.
struct CheckedInstance {
    /// What the owner knows of one check.
    struct Progress {
        /// When the check runs next, or when the present run was due, monotonic.
        var due: Int64
        /// Nil until this node has results enough. Until then `health` stands for it.
        var state: Health.State?
        var reason = ""
        /// Results in a row that were worse than the state; below 0: better.
        var streak = 0
        /// Since when nothing answers, monotonic.
        var silentSince: Int64?
        /// Whether the last run may have waited for a time-out, or for a name server.
        var isSlow = false
    }

    let slot: UInt32
    let checks: [Check]
    var removeAfter: Int64?
    /// As in `Record.State`.
    fileprivate(set) var source: [UInt8] = []
    fileprivate(set) var headers: [CheckHeader] = []
    fileprivate(set) var health: Health?
    /// When this node took the present state of `health`, or a later register, monotonic.
    fileprivate(set) var changed: Int64 = 0
    /// One for each check while this node is the owner; otherwise empty.
    var progress: [Progress] = []
    /// Tells results that still matter from those of an earlier owner or instance.
    fileprivate(set) var serial: UInt64 = 0
    /// The share of the entry in `CheckTable.digest`.
    fileprivate var digest: UInt64 = 0

    init(slot: UInt32, checks: [Check]) { (self.slot, self.checks) = (slot, checks) }

    var state: Health.State { health?.state ?? .passing }
    var isOwned: Bool { !progress.isEmpty }
}

/// The instances with checks, and the timers of those that this node owns. Entries have dense
/// indices of their own, so an instance without checks costs nothing here.
struct CheckTable {
    private(set) var entries: [CheckedInstance?] = []
    private var vacant: [Int] = []
    /// By slot. Never walked: the order differs from run to run.
    private var indices: [UInt32: Int] = [:]
    private var wheel: TimerWheel
    private var lastSerial: UInt64 = 0
    var queue: CheckQueue
    /// The digest of all states other than passing. Nodes that agree on them have the same.
    private(set) var digest: UInt64 = 0
    private(set) var warningCount = 0
    private(set) var criticalCount = 0
    /// Checks, not instances.
    private(set) var checkCount = 0
    private(set) var ownedCount = 0
    private var headerBytes = 0

    init(socketsMax: Int, now: Int64) {
        wheel = TimerWheel(tick: 50 * Duration.millisecond, buckets: 2_048, now: now)
        queue = CheckQueue(socketsMax: socketsMax)
    }

    @inline(__always)
    var isEmpty: Bool { checkCount == 0 }
    var byteCount: Int { checkCount * 600 + headerBytes }
    var allIndices: [Int] { entries.indices.filter { entries[$0] != nil } }

    var nextDue: Int64? {
        guard let queued = queue.nextDue else { return wheel.nextDue }
        return min(queued, wheel.nextDue ?? queued)
    }

    @inline(__always)
    func index(of slot: UInt32) -> Int? { isEmpty ? nil : indices[slot] }

    subscript(index: Int) -> CheckedInstance {
        get {
            guard let entry = entries[index] else { preconditionFailure("the entry is vacant") }
            return entry
        }
        set { entries[index] = newValue }
    }

    mutating func insert(_ entry: CheckedInstance) -> Int {
        let index = vacant.popLast() ?? entries.count
        if index == entries.count { entries.append(entry) } else { entries[index] = entry }
        indices[entry.slot] = index
        checkCount += entry.checks.count
        return index
    }

    mutating func remove(_ slot: UInt32) {
        guard let index = index(of: slot) else { return }
        disown(index)
        count(index, by: -1)
        checkCount -= self[index].checks.count
        headerBytes -= self[index].headers.byteCount
        (entries[index], indices[slot]) = (nil, nil)
        vacant.append(index)
    }

    /// Takes what a register has brought besides its content.
    mutating func setSource(from state: Record.State, of index: Int) {
        headerBytes += state.checkHeaders.byteCount - self[index].headers.byteCount
        self[index].source = state.source
        self[index].headers = state.checkHeaders
    }

    /// A new process has all of `removeAfter` to come up.
    mutating func restartClock(of index: Int, at now: Int64) { self[index].changed = now }

    mutating func set(_ health: Health, of index: Int, key: InstanceKey, at now: Int64) {
        count(index, by: -1)
        if health.state != self[index].state { self[index].changed = now }
        self[index].health = health
        let stamp = ByteHash.join(UInt64(bitPattern: health.since), UInt64(health.state.rawValue))
        self[index].digest =
            health.state == .passing
            ? 0 : ByteHash.join(ByteHash.common.wide(key.packed.span), stamp)
        count(index, by: 1)
    }

    private mutating func count(_ index: Int, by difference: Int) {
        digest ^= self[index].digest
        if self[index].state == .warning { warningCount += difference }
        if self[index].state == .critical { criticalCount += difference }
    }

    // MARK: Timers

    /// Starts all checks of the entry anew, each at `due`.
    mutating func own(_ index: Int, due: Int64, now: Int64) {
        disown(index)
        lastSerial += 1
        self[index].serial = lastSerial
        self[index].progress = self[index].checks.map { _ in CheckedInstance.Progress(due: due) }
        ownedCount += self[index].checks.count
        for check in self[index].checks.indices { schedule(index, check, at: due, now: now) }
    }

    mutating func disown(_ index: Int) {
        for check in self[index].progress.indices { wheel.cancel(Self.timer(index, check)) }
        ownedCount -= self[index].progress.count
        self[index].progress = []
        self[index].serial = 0
    }

    mutating func schedule(_ index: Int, _ check: Int, at due: Int64, now: Int64) {
        entries[index]?.progress[check].due = due
        wheel.catchUp(to: now)
        wheel.schedule(Self.timer(index, check), at: due)
    }

    /// The next check that is due.
    mutating func popDue(at now: Int64) -> (index: Int, check: Int)? {
        while let timer = wheel.popDue(at: now) {
            let (index, check) = Self.place(of: timer)
            let due = self[index].progress[check].due
            if due <= now { return (index, check) }
            schedule(index, check, at: due, now: now)
        }
        return nil
    }

    /// Nil if the entry has gone or started anew since.
    func place(of item: CheckQueue.Item) -> (index: Int, check: Int)? {
        let place = Self.place(of: item.timer)
        return entries[place.index]?.serial == item.serial ? place : nil
    }

    static func timer(_ index: Int, _ check: Int) -> UInt32 {
        UInt32(index * Declarations.checksMax + check)
    }

    private static func place(of timer: UInt32) -> (index: Int, check: Int) {
        (Int(timer) / Declarations.checksMax, Int(timer) % Declarations.checksMax)
    }
}
