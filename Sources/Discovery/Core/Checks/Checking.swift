/// Runs the checks that this node owns, and turns their results into states.
extension Node {
    /// How much later than the client's own node the owner may hear of a renewal.
    private static let renewalSlack = 500 * Duration.millisecond
    /// How often a TTL that has run out is looked at.
    private static let ttlPause = 500 * Duration.millisecond
    /// So long after a register, one failure is enough: the instance has never passed.
    private static let probation = 10 * Duration.second

    /// An instance that cannot be checked stays critical for so many runs, but not for good.
    private static let skipsMax = 5

    /// Handles the checks that are due, and begins the runs for which there is room.
    mutating func advanceChecks(to now: Moment) {
        while let (index, check) = checks.popDue(at: now.monotonic) {
            let entry = checks[index]
            let declared = entry.checks[check]
            if declared.kind == .ttl {
                checkTTL(index, check, at: now)
            } else if checkRule != nil {
                let item = CheckQueue.Item(
                    timer: CheckTable.timer(index, check), serial: entry.serial,
                    target: ByteHash.join(hostHash(of: declared, in: entry), UInt64(declared.port)),
                    cost: declared.kind == .https ? CheckQueue.tlsCost : 1)
                checks.queue.append(item, isSlow: entry.progress[check].isSlow)
            }
        }
        while let item = checks.queue.pop(at: now.monotonic) { begin(item, at: now.monotonic) }
    }

    private mutating func begin(_ item: CheckQueue.Item, at now: Int64) {
        guard let (index, check) = checks.place(of: item) else { return }
        guard let id = checks.queue.begin(item, at: now) else {
            let pause = cluster.random.jittered(Duration.second, downTo: 10)
            return checks.schedule(index, check, at: now + pause, now: now)
        }
        let entry = checks[index]
        checks[index].progress[check].due = now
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
        // The jitter spreads checks that began together.
        let pause = cluster.random.jittered(checks[index].checks[check].interval, downTo: 95)
        checks.schedule(
            index, check, at: checks[index].progress[check].due + pause, now: now.monotonic)
        statistics.checks[Finding(result).outcome, default: 0] += 1
        judge(index, check, Finding(result), at: now)
    }

    /// After a start or a stop of this node, the client has a whole TTL to be heard.
    private mutating func checkTTL(_ index: Int, _ check: Int, at now: Moment) {
        let (lease, ttl) = (leases[checks[index].slot], checks[index].checks[check].interval)
        let allowed = ttl + (lease.isHere ? 0 : Node.renewalSlack)
        let isInTime = now.monotonic < lease.renewed + allowed
        let due = isInTime ? lease.renewed + allowed : now.monotonic + Node.ttlPause
        checks.schedule(index, check, at: due, now: now.monotonic)
        if isInTime {
            judge(index, check, Finding(.connected), at: now)
        } else if now.monotonic >= leases.listeningSince + allowed {
            let length = DurationText.text(milliseconds: Int(ttl / Duration.millisecond))
            judge(index, check, Finding(.silent("of \(length) has run out")), at: now)
        }
    }

    private mutating func judge(_ index: Int, _ check: Int, _ finding: Finding, at now: Moment) {
        let (declared, held) = (checks[index].checks[check], checks[index].state)
        var progress = checks[index].progress[check]
        progress.silentSince =
            finding.outcome == .silent ? progress.silentSince ?? now.monotonic : nil
        progress.isSlow = finding.outcome == .silent || finding.outcome == .skipped
        checks[index].progress[check] = progress
        let isDoubted = isDoubted(index, check, at: now.monotonic)
        let (old, new) = (progress.state ?? held, isDoubted ? .warning : finding.state)
        progress.streak = new > old ? max(progress.streak, 0) + 1 : min(progress.streak, 0) - 1
        let isDecided =
            switch finding.outcome {
            case _ where new == old: true
            case .skipped where new < old:
                -progress.streak >= max(declared.successes, Node.skipsMax)
            case .failed where isOnProbation(index, check, at: now): true
            default:
                new > old
                    ? progress.streak >= declared.failures
                    : isDoubted || -progress.streak >= declared.successes
            }
        if isDecided {
            (progress.state, progress.streak) = (new, 0)
            let doubt = isDoubted ? ", but most hosts are silent, so this may be the network" : ""
            progress.reason = new == .passing ? "" : "\(declared.subject) \(finding.text)\(doubt)"
        }
        checks[index].progress[check] = progress
        conclude(index, at: now)
    }

    private func isOnProbation(_ index: Int, _ check: Int, at now: Moment) -> Bool {
        let entry = checks[index]
        let age = now.wall.subtractingSaturated(registry.instance(at: entry.slot).upSince)
        return entry.progress[check].state == nil && age.magnitude < Node.probation
    }

    /// The instance has the worst state of its checks. It gets better only when all have spoken.
    private mutating func conclude(_ index: Int, at now: Moment) {
        let entry = checks[index]
        guard let worst = entry.progress.max(by: { $0.state ?? .passing < $1.state ?? .passing }),
            let state = worst.state
        else { return }
        let isComplete = entry.progress.allSatisfy { $0.state != nil }
        // The first evidence replaces the reason of a start, although the state stays.
        let isFirst = entry.health?.reason.elementsEqual(Node.awaitingFirstPass.utf8) == true
        if state > entry.state || (state < entry.state && isComplete)
            || (isFirst && state == .critical)
        {
            return report(state, of: index, because: worst.reason, at: now)
        }
        guard state == .critical, let limit = entry.removeAfter,
            now.monotonic - entry.changed >= limit,
            worst.silentSince == nil || !isInDoubt(at: now.monotonic)
        else { return }
        let old = registry.instance(at: entry.slot)
        let version = nextVersion(after: old.version, at: now)
        remove(entry.slot, cancelled: version, at: now)
        effects.append(.note(.removed(old.key)))
        let length = DurationText.text(milliseconds: Int(limit / Duration.millisecond))
        remember(
            .cancelled, old.key, version: version, origin: selfOrigin,
            text: Array("it was critical for \(length)".utf8), at: now.wall)
        tell([old.key], from: .client, at: now.monotonic)
    }
}

/// The kinds of results that are counted.
package enum CheckOutcome: String, CaseIterable, Sendable {
    case passed, warned, failed, silent, skipped
}

/// What one result says by itself.
private struct Finding {
    let outcome: CheckOutcome
    let text: String

    init(_ result: CheckRun.Result) {
        (outcome, text) =
            switch result {
            case .connected, .status(200..<300): (.passed, "")
            case .status(429): (.warned, "answers 429")
            case .status(let code) where (300..<400).contains(code):
                (.warned, "answers \(code), and redirects are not followed")
            case .status(let code): (.failed, "answers \(code)")
            case .failed(let text): (.failed, text)
            case .silent(let text): (.silent, text)
            case .skipped(let text): (.skipped, "is not checked: \(text)")
            }
    }

    var state: Health.State {
        switch outcome {
        case .passed: .passing
        case .warned, .skipped: .warning
        case .failed, .silent: .critical
        }
    }
}
