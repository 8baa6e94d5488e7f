/// The instances with checks, and their timers. Entries have dense indices of their own, so an
/// instance without checks costs nothing here.
struct CheckTable {
    enum Timer {
        case run(index: Int, check: Int)
        /// The next look at a suspicion, or at the duty as a witness.
        case review(index: Int)
    }

    private(set) var entries: [CheckedInstance?] = []
    private var vacant: [Int] = []
    /// By slot. Never walked: the order differs from run to run.
    private var indices: [Slot: Int] = [:]
    private var wheel: TimerWheel
    private var lastSerial: UInt64 = 0
    /// The digest of all evidence other than passing. Nodes that agree on it have the same.
    private(set) var digest: UInt64 = 0
    private(set) var warningCount = 0
    private(set) var criticalCount = 0
    /// Checks, not instances. The probes of crash detection are only in the first.
    private(set) var checkCount = 0
    private(set) var declaredCount = 0
    private(set) var ownedCount = 0
    private var headerBytes = 0

    /// One for each check, and the review.
    private static let timersPerEntry = Declarations.checksMax + 1

    init(now: Instant) {
        wheel = TimerWheel(tick: 50 * Duration.millisecond, buckets: 2_048, now: now)
    }

    @inline(__always)
    var isEmpty: Bool { checkCount == 0 }
    var byteCount: Int { checkCount * 600 + headerBytes }
    /// What counts against the limit for instances. A store of a release without implicit checks
    /// must still fit.
    var declaredBytes: Int { declaredCount * 600 + headerBytes }
    var allIndices: [Int] { entries.indices.filter { entries[$0] != nil } }

    var nextDue: Instant? { wheel.nextDue }

    @inline(__always)
    func index(of slot: Slot) -> Int? { isEmpty ? nil : indices[slot] }

    func entry(of slot: Slot) -> CheckedInstance? { index(of: slot).map { self[$0] } }

    subscript(index: Int) -> CheckedInstance {
        guard let entry = entries[index] else { preconditionFailure("the entry is vacant") }
        return entry
    }

    /// The way to change an entry, which keeps the counts and the digest right.
    mutating func update(_ index: Int, _ change: (inout CheckedInstance) -> Void) {
        guard var entry = entries[index].take() else { preconditionFailure("the entry is vacant") }
        count(entry, by: -1)
        change(&entry)
        count(entry, by: 1)
        entries[index] = entry
    }

    /// No count depends on the progress.
    mutating func update(
        _ index: Int, _ check: Int, _ change: (inout CheckedInstance.Progress) -> Void
    ) {
        guard var progress = entries[index]?.progress[check] else { return }
        change(&progress)
        entries[index]?.progress[check] = progress
    }

    mutating func insert(_ entry: CheckedInstance) -> Int {
        let index = vacant.popLast() ?? entries.count
        if index == entries.count { entries.append(entry) } else { entries[index] = entry }
        indices[entry.slot] = index
        count(entry, by: 1)
        return index
    }

    mutating func remove(_ index: Int) {
        stop(index)
        wheel.cancel(Self.timer(index, Declarations.checksMax))
        count(self[index], by: -1)
        (indices[self[index].slot], entries[index]) = (nil, nil)
        vacant.append(index)
    }

    private mutating func count(_ entry: CheckedInstance, by sign: Int) {
        let declared = entry.isImplicit ? 0 : sign * entry.checks.count
        digest ^= entry.digest
        checkCount += sign * entry.checks.count
        declaredCount += declared
        if entry.isOwned { ownedCount += declared }
        headerBytes += sign * entry.headers.byteCount
        if entry.state == .warning { warningCount += sign }
        if entry.state == .critical { criticalCount += sign }
    }

    // MARK: Timers

    /// Starts all checks of the entry anew, each at `due`.
    mutating func start(_ index: Int, due: Instant, now: Instant) {
        lastSerial += 1
        let checks = self[index].checks
        entries[index]?.serial = lastSerial
        entries[index]?.progress = checks.map { _ in CheckedInstance.Progress(due: due) }
        for check in checks.indices { schedule(index, check, at: due, now: now) }
    }

    mutating func stop(_ index: Int) {
        for check in self[index].progress.indices { wheel.cancel(Self.timer(index, check)) }
        entries[index]?.progress = []
        entries[index]?.serial = 0
    }

    mutating func schedule(_ index: Int, _ check: Int, at due: Instant, now: Instant) {
        entries[index]?.progress[check].due = due
        entries[index]?.progress[check].isRunning = false
        wheel.catchUp(to: now)
        wheel.schedule(Self.timer(index, check), at: due)
    }

    /// `due` must be within the wheel's horizon of 100 s.
    mutating func scheduleReview(_ index: Int, at due: Instant, now: Instant) {
        wheel.catchUp(to: now)
        wheel.schedule(Self.timer(index, Declarations.checksMax), at: due)
    }

    func isReviewScheduled(_ index: Int) -> Bool {
        wheel.isScheduled(Self.timer(index, Declarations.checksMax))
    }

    mutating func popDue(at now: Instant) -> Timer? {
        while let timer = wheel.popDue(at: now) {
            let (index, check) = Self.place(of: timer)
            if check == Declarations.checksMax { return .review(index: index) }
            let due = self[index].progress[check].due
            if due <= now { return .run(index: index, check: check) }
            schedule(index, check, at: due, now: now)
        }
        return nil
    }

    private static func timer(_ index: Int, _ check: Int) -> UInt32 {
        UInt32(index * timersPerEntry + check)
    }

    private static func place(of timer: UInt32) -> (index: Int, check: Int) {
        (Int(timer) / timersPerEntry, Int(timer) % timersPerEntry)
    }
}
