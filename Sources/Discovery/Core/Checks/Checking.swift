/// Runs the checks for which this node is the owner or a witness. Evidence goes on to `Reporting`,
/// and silence to `Node+Suspicions`.
extension Node {
    /// How much later than the client's own node the owner may hear of a renewal.
    private static let renewalSlack = 500 * Duration.millisecond
    /// So long after a register, one failure is enough: the instance has never passed.
    private static let probation = 10 * Duration.second
    /// The least time between two runs that are slowed down.
    private static let slowInterval = Duration.minute

    /// Handles the checks that are due, and begins the runs for which there is room.
    mutating func advanceChecks(to now: Moment) {
        while let timer = checks.popDue(at: now.monotonic) {
            switch timer {
            case .run(let index, let check): run(index, check, at: now)
            case .review(let index): review(index, at: now)
            }
        }
        while let item = checks.queue.pop(at: now.monotonic) { begin(item, at: now.monotonic) }
    }

    private mutating func run(_ index: Int, _ check: Int, at now: Moment) {
        let entry = checks[index]
        let declared = entry.checks[check]
        if declared.kind == .ttl { return checkTTL(index, check, at: now) }
        if let obstacle = obstacle(to: declared, of: entry) {
            return finish(index, check, .skipped(obstacle), at: now)
        }
        let machine = machineHash(Array(declared.host.utf8), source: entry.source)
        let item = CheckQueue.Item(
            timer: CheckTable.timer(index, check), serial: entry.serial,
            target: ByteHash.join(machine, UInt64(declared.port)),
            cost: declared.kind == .https ? CheckQueue.tlsCost : 1)
        checks.update(index, check) { $0.isRunning = true }
        // A witness is asked because the check has timed out elsewhere.
        let isSlow = entry.progress[check].isSlow || !entry.isOwned
        let isDead = Node.isSettled(outSince: entry.outSince, at: now.monotonic)
        checks.queue.append(item, to: !isSlow ? .usual : isDead ? .dead : .slow)
    }

    /// Why this node does not even try the check; nil if it does.
    private func obstacle(to check: Check, of entry: CheckedInstance) -> String? {
        if checkRule == nil { return "this node makes no checks" }
        if Check.isLoopback(check.host), isOfAnotherMachine(entry.source) {
            return "only the machine that took the register can call its loopback address"
        }
        return check.isImplicit && !mayProbe(entry) ? "crash detection may not call it" : nil
    }

    private mutating func begin(_ item: CheckQueue.Item, at now: Int64) {
        guard let (index, check) = checks.place(of: item) else { return }
        guard let id = checks.queue.begin(item, at: now) else {
            let pause = cluster.random.jittered(Duration.second, downTo: 10)
            return checks.schedule(index, check, at: now + pause, now: now)
        }
        checks.update(index, check) { $0.due = now }
        let entry = checks[index]
        let run = CheckRun(
            id: id, check: entry.checks[check], source: address(in: entry.source),
            headers: entry.headers.filter { $0.check == check })
        effects.append(.check(run))
    }

    mutating func checked(_ id: UInt64, _ result: CheckRun.Result, at now: Moment) {
        guard let item = checks.queue.end(id), let (index, check) = checks.place(of: item) else {
            return
        }
        // A result that has waited for the end of a stop says nothing of the present.
        if inputAge > 0 {
            return checks.schedule(index, check, at: now.monotonic, now: now.monotonic)
        }
        let outcome = result.classified.outcome
        if checks[index].isImplicit {
            statistics.countProbe(outcome)
        } else {
            statistics.checks[outcome, default: 0] += 1
        }
        finish(index, check, result, at: now)
    }

    /// Takes in the result of a run, and schedules the next.
    private mutating func finish(
        _ index: Int, _ check: Int, _ result: CheckRun.Result, at now: Moment
    ) {
        let before = checks[index].progress[check]
        record(result, index, check, began: before.due, at: now)
        // The jitter spreads checks that began together.
        let pause = cluster.random.jittered(interval(index, check, at: now), downTo: 95)
        let due = before.due < before.wanted ? now.monotonic : before.due + pause
        checks.schedule(index, check, at: due, now: now.monotonic)
        follow(index, check, after: before, at: now)
    }

    /// The owner goes on at full pace while the guarantees hold, so that it notices a healing.
    private func interval(_ index: Int, _ check: Int, at now: Moment) -> Int64 {
        let entry = checks[index]
        let usual = entry.checks[check].interval
        if entry.isImplicit {
            return crashProbeInterval(of: entry, isNew: isNew(entry, at: now)) ?? usual
        }
        guard let silence = entry.silence, silence.isHidden,
            !entry.isOwned || now.monotonic - silence.since >= settings.protectionCeiling
        else { return usual }
        return max(usual, Node.slowInterval)
    }

    /// Has the probes of the entry run at `time` or later, unless they have.
    mutating func requireRuns(of index: Int, since time: Int64, at now: Int64) {
        let entry = checks[index]
        for (check, progress) in entry.progress.enumerated()
        where entry.checks[check].kind != .ttl && progress.began < time {
            checks.update(index, check) { $0.wanted = max($0.wanted, min(time, now)) }
            if !progress.isRunning, progress.due > now {
                checks.schedule(index, check, at: now, now: now)
            }
        }
    }

    // MARK: TTLs

    /// The timer notices that a TTL runs out, and `heartbeatArrived` that it is renewed after that.
    private mutating func checkTTL(_ index: Int, _ check: Int, at now: Moment) {
        let before = checks[index].progress[check]
        let (lease, ttl) = (leases[checks[index].slot], checks[index].checks[check].interval)
        let allowed = ttl + (lease.isHere ? 0 : Node.renewalSlack)
        let isInTime = now.monotonic < lease.renewed + allowed
        // After a start or a stop of this node, the client has a whole TTL to be heard.
        if !isInTime, now.monotonic < leases.listeningSince + allowed {
            return checks.schedule(
                index, check, at: now.monotonic + Node.renewalSlack, now: now.monotonic)
        }
        let due = isInTime ? lease.renewed + allowed : now.monotonic + ttl
        checks.schedule(index, check, at: due, now: now.monotonic)
        let result = isInTime ? .connected : CheckRun.Result.silent(Node.expiry(of: ttl))
        record(result, index, check, began: now.monotonic, at: now)
        follow(index, check, after: before, at: now)
    }

    static func expiry(of ttl: Int64) -> String {
        "of \(DurationText.text(milliseconds: Int(ttl / Duration.millisecond))) has run out"
    }

    /// A store has no times of heartbeats. Without them, a peer that has started would keep a
    /// recovered instance out until its next one.
    mutating func resendHeartbeats(to peer: Int, at now: Int64) {
        guard cluster.peers[peer].isCurrentRelease,
            exchange(&cluster.peers[peer].lacksHeartbeats, with: false)
        else { return }
        for case let entry? in checks.entries {
            let age = leases.silence(of: entry.slot, at: now)
            guard entry.checks.contains(where: { age < $0.ttl }) else { continue }
            cluster.peers[peer].outbox.renew(entry.slot, at: now)
        }
    }

    /// Called when the client of an instance was heard, here or at another node.
    mutating func heartbeatArrived(for slot: UInt32, at now: Int64) {
        guard let index = checks.index(of: slot) else { return }
        let entry = checks[index]
        for check in entry.checks.indices where entry.checks[check].kind == .ttl {
            if entry.silence?.check == check || entry.hasUnconfirmedEvidence {
                checks.scheduleReview(index, at: now, now: now)
            }
            if !entry.progress.isEmpty, entry.progress[check].outcome != .passed {
                checks.schedule(index, check, at: now, now: now)
            }
        }
    }

    // MARK: Results

    /// Changes the outcome of the check once there are enough such results in a row.
    private mutating func record(
        _ result: CheckRun.Result, _ index: Int, _ check: Int, began: Int64, at now: Moment
    ) {
        let (entry, (outcome, text)) = (checks[index], result.classified)
        let declared = entry.checks[check]
        var progress = entry.progress[check]
        let assumed = entry.isOutBySilence ? .critical : entry.acceptedState
        let (old, new) = (progress.outcome?.severity ?? assumed, outcome.severity)
        progress.streak = new > old ? max(progress.streak, 0) + 1 : min(progress.streak, 0) - 1
        let isFirst = progress.outcome == nil
        let isDecided =
            switch outcome {
            case _ where new == old: true
            case .failed where isFirst && !entry.isImplicit && isNew(entry, at: now): true
            // The node that asks a witness has counted already.
            case .silent where isFirst && !entry.isOwned: true
            case .skipped where isFirst && !entry.isOwned: true
            default: abs(progress.streak) >= (new > old ? declared.failures : declared.successes)
            }
        if isDecided {
            (progress.outcome, progress.streak) = (outcome, 0)
            progress.reason = outcome == .passed ? "" : "\(declared.subject) \(text)"
        }
        progress.began = began
        progress.isSlow = outcome == .silent || outcome == .skipped
        checks.update(index, check) { $0 = progress }
        if progress.isSlow, declared.kind != .ttl {
            checks.update(index) { $0.failingSince = now.monotonic }
        }
    }

    private func isNew(_ entry: CheckedInstance, at now: Moment) -> Bool {
        let age = now.wall.subtractingSaturated(registry.instance(at: entry.slot).upSince)
        return age.magnitude < Node.probation
    }

    /// Acts on a result. `before`: the progress without it. The instance may be gone afterwards.
    private mutating func follow(
        _ index: Int, _ check: Int, after before: CheckedInstance.Progress, at now: Moment
    ) {
        let finding = checks[index].progress[check].finding
        // A port that was never open may be behind a firewall.
        if finding == .silent, !checks[index].isImplicit || checks[index].latest != nil {
            suspect(index, at: now.monotonic)
        }
        if finding != before.finding || before.began < before.wanted {
            announceFindings(of: index, at: now.monotonic)
        }
        reportEvidence(of: index, at: now)
    }
}
