/// Runs checks from this node, and counts their results. It reads the `CheckTable`, whose indices
/// it shares, and changes nothing there.
struct DirectChecker {
    /// What this node knows of one check that it runs.
    struct Progress {
        /// When the check runs next, or when the present run was due.
        fileprivate var due: Instant
        /// The kind of result that enough runs in a row have had; nil until then.
        fileprivate(set) var outcome: CheckOutcome?
        fileprivate(set) var reason = Reason.none
        /// Results in a row that were worse than `outcome`; below 0: better.
        fileprivate var streak = 0
        /// When the run of the latest result began.
        fileprivate(set) var began = Instant.min
        /// A node waits for the result of a run that begins at this time or later.
        fileprivate(set) var wanted = Instant.min
        /// Whether a run waits in the queue, or is under way.
        fileprivate var isRunning = false
        /// Whether the last run may have waited for a time-out, or for a name server.
        fileprivate(set) var isSlow = false

        var status: CheckStatus { streak == 0 ? outcome?.status ?? .pending : .pending }
    }

    /// A run that has ended.
    struct Result {
        let index: Int
        let status: CheckStatus
        /// Whether the check's status has changed, or a node was waiting for this run.
        let isNews: Bool
        /// Whether a probe has had neither an answer nor a refusal.
        let isUnanswered: Bool
    }

    /// A run that is due, or under way.
    private struct Run {
        let index: Int
        let check: Int
        /// As in `serials` when the run was due.
        let serial: UInt64
        /// The hash of the host.
        let machine: UInt64
        /// The hash of host and port.
        let target: UInt64
        var borrowsFile = false
    }

    /// How much later than the client's own node this node may learn of a renewal.
    private static let renewalSlack = 500 * TimeSpan.millisecond
    /// So long after a registration, one failure is enough: the instance has never passed.
    private static let probation = 10 * TimeSpan.second
    /// The least time between two runs that are slowed down.
    private static let slowInterval = TimeSpan.minute
    /// For an instance that stays out, all but the checking node add this to the interval.
    private static let rest = 15 * TimeSpan.second

    /// One for each check of an entry that this node runs; otherwise empty.
    private var progress: [[Progress]] = []
    /// These tell results that still matter from those of earlier runs.
    private var serials: [UInt64] = []
    private var lastSerial: UInt64 = 0
    private var wheel: TimerWheel
    private var queue: ProbeScheduler<Run>
    /// Nil: only TTL checks are made.
    private var rule: CheckRule?
    /// Nil: no implicit checks are made.
    private var probeRule: ProbeRule?
    private let ceiling: TimeSpan
    private let sockets: (reserved: Int, borrowedMax: Int)
    /// A run borrows only while all reserved files are in use.
    private var reservedInUse = 0
    /// The machines whose last run has timed out. Their other instances probably share that fate.
    private var timedOutMachines: Set<UInt64> = []

    init(settings: NodeSettings, now: Instant) {
        wheel = TimerWheel(tick: 50 * TimeSpan.millisecond, buckets: 2_048, now: now)
        queue = ProbeScheduler(.checks(socketsMax: settings.checkSocketsMax))
        ceiling = settings.protectionCeiling
        let affordable = settings.instanceBytesMax / ProbeLimits.borrowedSocketBytes
        sockets = (settings.checkSocketsMax, min(affordable, ProbeLimits.borrowedMax))
    }

    /// Borrowed files are not spare any more, so the runs end up with a quarter of the unused ones.
    mutating func noteSpareFiles(_ count: Int) {
        let borrowed = min(count / 3, sockets.borrowedMax)
        queue.limits = .checks(socketsMax: sockets.reserved, borrowed: borrowed)
    }

    var nextDue: Instant? { earlier(wheel.nextDue, queue.nextDue()) }
    var waitingCount: Int { queue.count }

    subscript(index: Int) -> [Progress] { index < progress.count ? progress[index] : [] }

    // MARK: Whom this node may call

    mutating func allowChecks(_ rule: @escaping CheckRule) { self.rule = rule }
    mutating func allowProbes(_ rule: @escaping ProbeRule) { probeRule = rule }

    func objection(to check: Check, source: [UInt8]) -> String? { rule?(check, source) }

    func mayProbe(_ entry: CheckedInstance, from origin: [UInt8]) -> Bool {
        let target = Array("tcp://\(entry.checks[0].authority)".utf8)
        let source = Source.halves(of: entry.source.address(at: origin))
        return probeRule?(target).covers(source) == true
    }

    /// Why this node does not even try the check; nil if it does.
    private func obstacle(to check: Check, of entry: CheckedInstance, from origin: [UInt8])
        -> String?
    {
        if rule == nil { return "this node makes no checks" }
        if Check.isLoopback(check.host), entry.source.isOfOtherMachine(than: origin) {
            return "only the machine that took the registration can call its loopback address"
        }
        return entry.isImplicit && !mayProbe(entry, from: origin)
            ? "crash detection may not call it" : nil
    }

    // MARK: Timers

    /// Starts all checks of the entry anew, each at `due`.
    mutating func start(_ index: Int, _ entry: CheckedInstance, due: Instant, now: Instant) {
        while progress.count <= index {
            progress.append([])
            serials.append(0)
        }
        lastSerial += 1
        serials[index] = lastSerial
        progress[index] = entry.checks.map { _ in Progress(due: due) }
        for check in entry.checks.indices { schedule(index, check, at: due, now: now) }
    }

    mutating func stop(_ index: Int) {
        guard index < progress.count else { return }
        for check in progress[index].indices { wheel.cancel(Self.timer(index, check)) }
        (progress[index], serials[index]) = ([], 0)
    }

    /// Schedules each probe of the entry that has not begun since `time`.
    mutating func requireRuns(
        of index: Int, _ entry: CheckedInstance, since time: Instant, at now: Instant
    ) {
        for (check, old) in self[index].enumerated()
        where entry.checks[check].kind != .ttl && old.began < time {
            progress[index][check].wanted = max(old.wanted, min(time, now))
            if !old.isRunning, old.due > now { schedule(index, check, at: now, now: now) }
        }
    }

    /// Called for a heartbeat of the instance, here or at a peer.
    mutating func noteHeartbeat(of index: Int, _ entry: CheckedInstance, at now: Instant) {
        for (check, old) in self[index].enumerated()
        where entry.checks[check].kind == .ttl && old.outcome != .passed {
            schedule(index, check, at: now, now: now)
        }
    }

    /// Called when a peer has reported another state. This node needs as many results again as for
    /// any change.
    mutating func recount(_ index: Int, _ entry: CheckedInstance, at now: Instant) {
        for check in self[index].indices {
            if entry.checks[check].kind == .ttl {
                schedule(index, check, at: now, now: now)
            } else if progress[index][check].outcome != .timedOut {
                (progress[index][check].outcome, progress[index][check].streak) = (nil, 0)
            }
        }
    }

    private mutating func schedule(_ index: Int, _ check: Int, at due: Instant, now: Instant) {
        (progress[index][check].due, progress[index][check].isRunning) = (due, false)
        wheel.catchUp(to: now)
        wheel.schedule(Self.timer(index, check), at: due)
    }

    private static func timer(_ index: Int, _ check: Int) -> UInt32 {
        UInt32(index * Declarations.checksMax + check)
    }

    // MARK: Runs

    /// Queues the probes that are due, up to the next check that needs no connection.
    mutating func nextResult(
        _ table: borrowing CheckTable, _ heartbeats: Heartbeats, work: inout Int,
        in step: inout Step
    ) -> Result? {
        while work > 0, let timer = wheel.popDue(at: step.now) {
            work -= 1
            let (index, check) = Int(timer).quotientAndRemainder(dividingBy: Declarations.checksMax)
            let (entry, due) = (table[index], progress[index][check].due)
            let declared = entry.checks[check]
            if due > step.now {
                schedule(index, check, at: due, now: step.now)
            } else if declared.kind == .ttl {
                if let result = checkTTL(index, check, entry, heartbeats, at: step.moment) {
                    return result
                }
            } else if let obstacle = obstacle(to: declared, of: entry, from: table.origin) {
                return finish(index, check, entry, .skipped(obstacle), in: &step)
            } else {
                let machine = entry.source.machine(Array(declared.host.utf8), table.hash)
                let run = Run(
                    index: index, check: check, serial: serials[index], machine: machine,
                    target: ByteHash.join(machine, UInt64(declared.port)))
                progress[index][check].isRunning = true
                let lane = Self.lane(of: entry, progress[index][check], at: step.now)
                queue.append(run, to: lane)
            }
        }
        return nil
    }

    /// Runs that may well time out wait behind the others. A node that is not the checking node is
    /// mostly asked because the check has timed out elsewhere.
    private static func lane(of entry: CheckedInstance, _ progress: Progress, at now: Instant)
        -> ProbeLane
    {
        if entry.role == .lease { return .low }
        if entry.isOwnCheck, !progress.isSlow { return .high }
        return Timeout.isSettled(outSince: entry.outSince, at: now) ? .low : .normal
    }

    /// Begins the queued probes for which there is room.
    mutating func beginRuns(_ table: borrowing CheckTable, work: Int, in step: inout Step) {
        let now = step.now
        for _ in 0..<work {
            guard case (var run, let lane)? = queue.pop(at: now) else { return }
            guard serials[run.index] == run.serial else { continue }
            if lane == .high, timedOutMachines.contains(run.machine) {
                queue.append(run, to: .normal)
                continue
            }
            guard queue.admits(run.target, at: now) else {
                let pause = step.random.jittered(TimeSpan.second, downTo: 10)
                schedule(run.index, run.check, at: now + pause, now: now)
                continue
            }
            progress[run.index][run.check].due = now
            let entry = table[run.index]
            let check = entry.checks[run.check]
            queue.charge(check.usesTLS ? ProbeLimits.tlsCost : 1, to: lane)
            run.borrowsFile = reservedInUse == sockets.reserved
            if !run.borrowsFile { reservedInUse += 1 }
            step.effects.append(
                .check(
                    CheckRun(
                        id: queue.begin(run, target: run.target, at: step.now), app: entry.key.app,
                        check: check,
                        source: entry.source.address(at: table.origin),
                        headers: entry.headers.filter { $0.check == run.check },
                        borrowsFile: run.borrowsFile)))
        }
    }

    /// Nil if the result does not matter any more.
    mutating func checked(
        _ id: UInt64, _ result: CheckRun.Result, _ table: borrowing CheckTable,
        listeningSince: Instant, in step: inout Step
    ) -> Result? {
        guard let run = queue.end(id) else { return nil }
        if !run.borrowsFile { reservedInUse -= 1 }
        guard serials[run.index] == run.serial else { return nil }
        if result == .interrupted {
            schedule(run.index, run.check, at: step.now, now: step.now)
            return nil
        }
        let (entry, began) = (table[run.index], progress[run.index][run.check].due)
        // A pause of this node spoils a time-out. Any other result counts unless it is outdated.
        if step.input.age > .zero, began < listeningSince,
            result.outcome == .timedOut || result.outcome == .skipped
                || began
                    < max(step.now - PauseDetector.harmlessLength, entry.latest?.reported ?? .min)
        {
            schedule(run.index, run.check, at: step.now, now: step.now)
            return nil
        }
        if result.outcome == .timedOut {
            // Machines that have gone are never removed one by one.
            if timedOutMachines.count > table.checkCount { timedOutMachines = [] }
            timedOutMachines.insert(run.machine)
        } else {
            timedOutMachines.remove(run.machine)
        }
        if entry.isImplicit {
            step.journal.statistics.countProbe(result.outcome)
        } else {
            step.journal.statistics.checks[result.outcome, default: 0] += 1
        }
        return finish(run.index, run.check, entry, result, in: &step)
    }

    /// Counts the result of a probe, and schedules the next run.
    private mutating func finish(
        _ index: Int, _ check: Int, _ entry: CheckedInstance, _ result: CheckRun.Result,
        in step: inout Step
    ) -> Result {
        let before = progress[index][check]
        let counted = count(
            result.outcome, result.reason(of: entry.checks[check]), index, check, entry,
            began: before.due, at: step.moment)
        // The jitter spreads checks that began together.
        let pause = step.random.jittered(interval(index, check, entry, at: step.moment), downTo: 95)
        let due = before.due < before.wanted ? step.now : before.due + pause
        schedule(index, check, at: due, now: step.now)
        return counted
    }

    private func interval(_ index: Int, _ check: Int, _ entry: CheckedInstance, at now: Moment)
        -> TimeSpan
    {
        let (usual, last) = (entry.checks[check].interval, progress[index][check])
        // A first failure of a port is followed up at once, and a new instance may not listen yet.
        if entry.isImplicit {
            if last.streak > 0 { return 250 * TimeSpan.millisecond }
            if last.outcome != .passed, isNew(entry, now) { return 3 * TimeSpan.second }
            // The end of a partition brings a permanent instance back without any heartbeat.
            let isRecentTimeout = entry.timeout.map { now.monotonic - $0.began < ceiling } == true
            return entry.role == .permanent && entry.isOwnCheck && isRecentTimeout
                ? 5 * TimeSpan.second : usual
        }
        // A new instance gets traffic soon after it is ready.
        if last.outcome != .passed, entry.acceptedState == .critical, entry.timeout == nil,
            (now.wall - entry.registered).magnitude < TimeSpan.minute
        {
            return TimeSpan.second
        }
        // The checking node keeps its pace up to the ceiling, to notice the end of a partition.
        guard let since = entry.outSince, !entry.isOwnCheck || now.monotonic - since >= ceiling
        else { return usual }
        guard entry.isPastRemoveAfter else {
            let rests =
                !entry.isOwnCheck && last.status == .timedOut
                && Timeout.isSettled(outSince: since, at: now.monotonic)
            return rests ? usual + Self.rest : usual
        }
        return max(usual, Self.slowInterval)
    }

    /// The timer notices that a TTL expires, and `noteHeartbeat` that it is renewed after that.
    private mutating func checkTTL(
        _ index: Int, _ check: Int, _ entry: CheckedInstance, _ heartbeats: Heartbeats,
        at moment: Moment
    ) -> Result? {
        let (declared, now) = (entry.checks[check], moment.monotonic)
        let last = heartbeats[entry.slot, check: check]
        let allowed = declared.interval + (last.isDirect ? .zero : Self.renewalSlack)
        let isInTime = now < last.time + allowed
        // After a start or a pause of this node, the client has a whole TTL to send a heartbeat.
        if !isInTime, now < heartbeats.stability.listeningSince + allowed {
            schedule(index, check, at: now + Self.renewalSlack, now: now)
            return nil
        }
        let due = isInTime ? last.time + allowed : now + declared.interval
        schedule(index, check, at: due, now: now)
        return count(
            isInTime ? .passed : .timedOut, isInTime ? .none : .expired(declared), index, check,
            entry, began: now, at: moment)
    }

    /// Changes the outcome of the check once there are enough such results in a row.
    private mutating func count(
        _ outcome: CheckOutcome, _ reason: @autoclosure () -> Reason, _ index: Int, _ check: Int,
        _ entry: CheckedInstance, began: Instant, at now: Moment
    ) -> Result {
        let (declared, before) = (entry.checks[check], progress[index][check])
        var after = before
        let assumed = entry.isOut ? .critical : entry.acceptedState
        let (old, new) = (before.outcome?.severity ?? assumed, outcome.severity)
        after.streak = new > old ? max(before.streak, 0) + 1 : min(before.streak, 0) - 1
        let isFirst = before.outcome == nil
        let isDecided =
            switch outcome {
            case _ where new == old: true
            case .failed where isFirst && !entry.isImplicit && isNew(entry, now): true
            // The node that asks has counted already.
            case .timedOut where isFirst && !entry.isOwnCheck: true
            case .skipped where isFirst && !entry.isOwnCheck: true
            default: abs(after.streak) >= (new > old ? declared.failures : declared.successes)
            }
        if isDecided { (after.outcome, after.streak, after.reason) = (outcome, 0, reason()) }
        (after.began, after.isSlow) = (began, outcome == .timedOut || outcome == .skipped)
        progress[index][check] = after
        return Result(
            index: index, status: after.status,
            isNews: after.status != before.status || before.began < before.wanted,
            isUnanswered: after.isSlow && declared.kind != .ttl)
    }

    private func isNew(_ entry: CheckedInstance, _ now: Moment) -> Bool {
        (now.wall - entry.upSince).magnitude < Self.probation
    }
}
