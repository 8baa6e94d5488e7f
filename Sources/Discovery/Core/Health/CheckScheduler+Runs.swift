/// Runs the checks for which this node is the owner or a witness.
extension CheckScheduler {
    /// A run that is due, or under way.
    struct Run {
        let index: Int
        let check: Int
        /// `CheckedInstance.serial` when the run was due.
        let serial: UInt64
        /// The hash of host and port.
        let target: UInt64
    }

    /// How much later than the client's own node the owner may hear of a renewal.
    private static let renewalSlack = 500 * Duration.millisecond
    /// So long after a register, one failure is enough: the instance has never passed.
    private static let probation = 10 * Duration.second
    /// The least time between two runs that are slowed down.
    private static let slowInterval = Duration.minute

    /// Handles the timers that are due, and begins the runs for which there is room.
    mutating func advance(_ heartbeats: Heartbeats, in step: inout Step) {
        while let timer = table.popDue(at: step.now) {
            switch timer {
            case .run(let index, let check): enqueue(index, check, heartbeats, in: &step)
            case .review(let index): review(index, heartbeats, in: &step)
            }
        }
        while let (run, lane) = runs.pop(at: step.now) { begin(run, in: lane, &step) }
    }

    private mutating func enqueue(
        _ index: Int, _ check: Int, _ heartbeats: Heartbeats, in step: inout Step
    ) {
        let entry = table[index]
        let declared = entry.checks[check]
        if declared.kind == .ttl { return checkTTL(index, check, heartbeats, in: &step) }
        if let obstacle = obstacle(to: declared, of: entry) {
            return finish(index, check, .skipped(obstacle), heartbeats, in: &step)
        }
        let machine = entry.source.machine(Array(declared.host.utf8), hash)
        let run = Run(
            index: index, check: check, serial: entry.serial,
            target: ByteHash.join(machine, UInt64(declared.port)))
        table.update(index, check) { $0.isRunning = true }
        // A witness is asked because the check has timed out elsewhere.
        let isSlow = entry.progress[check].isSlow || !entry.isOwned
        let isDead = Doubt.isSettled(outSince: entry.outSince, at: step.now)
        runs.append(run, to: !isSlow ? .high : isDead ? .low : .normal)
    }

    /// Why this node does not even try the check; nil if it does.
    private func obstacle(to check: Check, of entry: CheckedInstance) -> String? {
        if rule == nil { return "this node makes no checks" }
        if Check.isLoopback(check.host), entry.source.isOfOtherMachine(than: origin) {
            return "only the machine that took the register can call its loopback address"
        }
        return check.isImplicit && !mayProbe(entry) ? "crash detection may not call it" : nil
    }

    private func isCurrent(_ run: Run) -> Bool { table.entries[run.index]?.serial == run.serial }

    private mutating func begin(_ run: Run, in lane: ProbeLane, _ step: inout Step) {
        guard isCurrent(run) else { return }
        let now = step.now
        guard runs.admits(run.target, at: now) else {
            let pause = step.random.jittered(Duration.second, downTo: 10)
            return table.schedule(run.index, run.check, at: now + pause, now: now)
        }
        table.update(run.index, run.check) { $0.due = now }
        let entry = table[run.index]
        let check = entry.checks[run.check]
        runs.charge(check.usesTLS ? ProbeLimits.tlsCost : 1, to: lane)
        step.effects.append(
            .check(
                CheckRun(
                    id: runs.begin(run, target: run.target), app: entry.key.app, check: check,
                    source: entry.source.address(at: origin),
                    headers: entry.headers.filter { $0.check == run.check })))
    }

    mutating func checked(
        _ id: UInt64, _ result: CheckRun.Result, _ heartbeats: Heartbeats, in step: inout Step
    ) {
        guard let run = runs.end(id), isCurrent(run) else { return }
        // A result that has waited for the end of a pause says nothing of the present.
        if step.input.age > 0 {
            return table.schedule(run.index, run.check, at: step.now, now: step.now)
        }
        if table[run.index].isImplicit {
            step.journal.statistics.countProbe(result.outcome)
        } else {
            step.journal.statistics.checks[result.outcome, default: 0] += 1
        }
        finish(run.index, run.check, result, heartbeats, in: &step)
    }

    /// Takes in the result of a run, and schedules the next.
    private mutating func finish(
        _ index: Int, _ check: Int, _ result: CheckRun.Result, _ heartbeats: Heartbeats,
        in step: inout Step
    ) {
        let (before, declared) = (table[index].progress[check], table[index].checks[check])
        count(
            result.outcome, result.reason(of: declared), index, check, began: before.due,
            at: step.moment)
        // The jitter spreads checks that began together.
        let pause = step.random.jittered(interval(index, check, at: step.moment), downTo: 95)
        let due = before.due < before.wanted ? step.now : before.due + pause
        table.schedule(index, check, at: due, now: step.now)
        evaluate(index, check, after: before, heartbeats, in: &step)
    }

    /// The owner goes on at full pace while the guarantees hold, so that it notices a healing.
    private func interval(_ index: Int, _ check: Int, at now: Moment) -> Int64 {
        let entry = table[index]
        let usual = entry.checks[check].interval
        if entry.isImplicit { return portInterval(of: entry, isNew: isNew(entry, now)) ?? usual }
        guard let silence = entry.silence, silence.isHidden,
            !entry.isOwned || now.instant - silence.since >= ceiling
        else { return usual }
        return max(usual, Self.slowInterval)
    }

    /// Schedules each probe of the entry that has not begun since `time`.
    mutating func requireRuns(of index: Int, since time: Instant, at now: Instant) {
        let entry = table[index]
        for (check, progress) in entry.progress.enumerated()
        where entry.checks[check].kind != .ttl && progress.began < time {
            table.update(index, check) { $0.wanted = max($0.wanted, min(time, now)) }
            if !progress.isRunning, progress.due > now {
                table.schedule(index, check, at: now, now: now)
            }
        }
    }

    // MARK: TTLs

    /// The timer notices that a TTL runs out, and `noteHeartbeat` that it is renewed after that.
    private mutating func checkTTL(
        _ index: Int, _ check: Int, _ heartbeats: Heartbeats, in step: inout Step
    ) {
        let (before, declared) = (table[index].progress[check], table[index].checks[check])
        let (last, now) = (heartbeats[table[index].slot, check: check], step.now)
        let allowed = declared.interval + (last.isHere ? 0 : Self.renewalSlack)
        let isInTime = now < last.time + allowed
        // After a start or a pause of this node, the client has a whole TTL to be heard.
        if !isInTime, now < heartbeats.listeningSince + allowed {
            return table.schedule(index, check, at: now + Self.renewalSlack, now: now)
        }
        let due = isInTime ? last.time + allowed : now + declared.interval
        table.schedule(index, check, at: due, now: now)
        count(
            isInTime ? .passed : .silent, isInTime ? .none : .expired(declared), index, check,
            began: now, at: step.moment)
        evaluate(index, check, after: before, heartbeats, in: &step)
    }

    /// Called when the client of an instance was heard, here or at a peer, if `hasSuspicions`.
    mutating func noteHeartbeat(of slot: Slot, at now: Instant) {
        guard let index = table.index(of: slot) else { return }
        let entry = table[index]
        for check in entry.checks.indices where entry.checks[check].kind == .ttl {
            if entry.silence?.health.result(of: check).state ?? .passing != .passing
                || entry.hasUnconfirmedEvidence
            {
                table.scheduleReview(index, at: now, now: now)
            }
            if !entry.progress.isEmpty, entry.progress[check].outcome != .passed {
                table.schedule(index, check, at: now, now: now)
            }
        }
    }

    // MARK: Results

    /// Changes the outcome of the check once there are enough such results in a row.
    private mutating func count(
        _ outcome: CheckOutcome, _ reason: @autoclosure () -> Reason, _ index: Int, _ check: Int,
        began: Instant, at now: Moment
    ) {
        let entry = table[index]
        let declared = entry.checks[check]
        var progress = entry.progress[check]
        let assumed = entry.isOutBySilence ? .critical : entry.acceptedState
        let (old, new) = (progress.outcome?.severity ?? assumed, outcome.severity)
        progress.streak = new > old ? max(progress.streak, 0) + 1 : min(progress.streak, 0) - 1
        let isFirst = progress.outcome == nil
        let isDecided =
            switch outcome {
            case _ where new == old: true
            case .failed where isFirst && !entry.isImplicit && isNew(entry, now): true
            // The node that asks a witness has counted already.
            case .silent where isFirst && !entry.isOwned: true
            case .skipped where isFirst && !entry.isOwned: true
            default: abs(progress.streak) >= (new > old ? declared.failures : declared.successes)
            }
        if isDecided {
            (progress.outcome, progress.streak, progress.reason) = (outcome, 0, reason())
        }
        progress.began = began
        progress.isSlow = outcome == .silent || outcome == .skipped
        table.update(index, check) { $0 = progress }
        if progress.isSlow, declared.kind != .ttl {
            table.update(index) { $0.failingSince = now.instant }
        }
    }

    private func isNew(_ entry: CheckedInstance, _ now: Moment) -> Bool {
        (now.wallTime - entry.upSince).magnitude < Self.probation
    }

    /// Acts on a result. `before`: the progress without it. The entry may be gone afterwards.
    private mutating func evaluate(
        _ index: Int, _ check: Int, after before: CheckedInstance.Progress,
        _ heartbeats: Heartbeats, in step: inout Step
    ) {
        let finding = table[index].progress[check].finding
        // A port that was never open may be behind a firewall.
        if finding == .silent, !table[index].isImplicit || table[index].latest != nil {
            suspect(index, at: step.now)
        }
        if finding != before.finding || before.began < before.wanted {
            announceFindings(of: index, at: step.now)
        }
        reportEvidence(of: index, heartbeats, in: &step)
    }
}

extension CheckRun.Result {
    var outcome: CheckOutcome {
        switch self {
        case .connected, .status(200..<300): .passed
        case .status(429), .inconclusive: .warned
        case .status, .failed: .failed
        case .silent: .silent
        case .skipped: .skipped
        }
    }

    func reason(of check: Check) -> Reason {
        switch self {
        case .connected, .status(200..<300): .none
        case .status(let code): .check(check, status: code)
        case .inconclusive(let problem), .failed(let problem), .silent(let problem):
            .check(check, problem)
        case .skipped(let obstacle): .skipped(check, because: obstacle)
        }
    }
}
