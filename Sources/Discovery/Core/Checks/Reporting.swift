/// Replicates the evidence of checks. For silence see `Node+Suspicions`.
///
/// A `Health` travels and is stored with the record of its instance, but has a version of its own,
/// so it never competes with a client's write. The later one wins. The owner compares each result
/// with the state that it holds, and so corrects whatever another owner has left.
extension Node {
    /// Texts in records have at most 255 bytes.
    static let reasonBytesMax = 250
    static let awaitingFirstPass = "its checks have not passed yet"
    /// Older evidence has waited for a healing, and may be outdated.
    private static let timelyAgeMax = 2 * Duration.second

    /// The instance has the worst state of its checks. It gets better only when all have answered.
    mutating func reportEvidence(of index: Int, at now: Moment) {
        guard isReporter(of: index) else { return }
        let entry = checks[index]
        if entry.isImplicit { return reportPort(of: index, at: now) }
        let answers = entry.progress.filter { $0.outcome != nil && $0.outcome != .silent }
        guard let state = answers.compactMap(\.outcome?.severity).max(),
            let worst = answers.first(where: { $0.outcome?.severity == state })
        else { return }
        let held = entry.latestState
        // A check that cannot be made lets nothing in.
        let isKept = held == .critical && answers.contains { $0.outcome == .skipped }
        let isComplete = answers.count == entry.progress.count && !isKept
        // The first result replaces the reason of a start, although the state stays.
        let isFirst = entry.latest?.health.reason.elementsEqual(Node.awaitingFirstPass.utf8) == true
        if isFirst, state == .critical || isKept {
            return report(.critical, of: index, because: worst.reason, at: now)
        }
        if state > held || (state < held && isComplete) {
            return report(state, of: index, because: worst.reason, at: now)
        }
        guard worst.finding == .failing, entry.acceptedState == .critical,
            let limit = entry.removeAfter,
            now.monotonic - max(entry.failingSince, leases.listeningSince) >= limit
        else { return }
        let length = DurationText.text(milliseconds: Int(limit / Duration.millisecond))
        removeForGood(entry.slot, because: "it was critical for \(length)", at: now)
    }

    /// The cancel has the version of the instance, so that a register which this node has not heard
    /// of outlives it.
    mutating func removeForGood(_ slot: UInt32, because reason: String, at now: Moment) {
        let old = registry.instance(at: slot)
        remove(slot, cancelled: old.version, at: now)
        effects.append(.note(.removed(old.key)))
        remember(
            .cancelled, old.key, version: old.version, origin: selfOrigin,
            text: Array(reason.utf8), at: now.wall)
        tell([old.key], from: .client, at: now.monotonic)
    }

    mutating func report(
        _ state: Health.State, of index: Int, because reason: String, at now: Moment
    ) {
        let known = checks[index].latest?.health.since
        let version = nextVersion(
            after: known.flatMap { isTooFarAhead($0, now) ? nil : $0 }, at: now)
        let health = Health(
            state, reason: Array(reason.utf8.prefix(Node.reasonBytesMax)), observer: selfOrigin,
            since: version)
        hold(.init(health: health, reported: now.monotonic), for: index)
        acceptLatest(of: index, at: now)
        tell([registry.instance(at: checks[index].slot).key], from: .client, at: now.monotonic)
    }

    /// Called with a client's register. The state travels in the same record as the instance, so no
    /// node lists the instance as up before; see `Check.startsCritical`.
    /// `old`: the checks before. Those that have passed do not start anew.
    mutating func awaitFirstPass(of slot: UInt32, after old: CheckedInstance?, at now: Moment) {
        let passed = old?.state == .critical ? [] : old?.checks ?? []
        guard let index = checks.index(of: slot), checks[index].latest == nil,
            checks[index].checks.contains(where: { $0.startsCritical && !passed.contains($0) })
        else { return }
        report(.critical, of: index, because: Node.awaitingFirstPass, at: now)
    }

    private mutating func hold(_ evidence: CheckedInstance.Evidence, for index: Int) {
        let (key, health) = (registry.instance(at: checks[index].slot).key, evidence.health)
        let stamp = ByteHash.join(UInt64(bitPattern: health.since), UInt64(health.state.rawValue))
        let digest = ByteHash.join(ByteHash.common.wide(key.packed.span), stamp)
        checks.update(index) {
            ($0.latest, $0.digest) = (evidence, health.state == .passing ? 0 : digest)
        }
        registry.changes.append(key)
    }

    mutating func acceptLatest(of index: Int, at now: Moment) {
        let old = checks[index]
        guard let health = old.latest?.health else { return }
        let isChange = health.state != old.acceptedState
        changeHealth(of: index, at: now) {
            $0.accepted = $0.latest
            $0.failingSince = now.monotonic
        }
        if isChange { remember(health, of: old.slot) }
        if suspicions[index] != nil {
            checks.scheduleReview(index, at: now.monotonic, now: now.monotonic)
        }
    }

    /// Changes an entry, and lets consumers see the result.
    mutating func changeHealth(
        of index: Int, at now: Moment, _ change: (inout CheckedInstance) -> Void
    ) {
        let (slot, old) = (checks[index].slot, checks[index].state)
        checks.update(index, change)
        showHealth(of: slot, at: now)
        if checks[index].state == old { return }
        let health = checks[index].health ?? Health(.passing, reason: [], observer: [], since: 0)
        effects.append(.note(.checksChanged(registry.instance(at: slot).key, health)))
    }

    mutating func remember(_ health: Health, of slot: UInt32) {
        let kind: Event.Kind =
            switch health.state {
            case .passing: .passing
            case .warning: .warning
            case .critical: .critical
            }
        remember(
            kind, registry.instance(at: slot).key, version: health.since, origin: health.observer,
            text: health.reason, at: health.since)
    }

    /// Merges what a record says of the checks, whatever its version, if they are the checks that
    /// are held here. `.stale` only if the sender holds an older `Health`.
    mutating func mergeHealth(_ state: Record.State, into slot: UInt32, at now: Moment) -> Merged {
        guard let index = checks.index(of: slot),
            state.health != nil || state.silenceReport != nil || !state.source.isEmpty,
            Declarations(state.content).checksToRun == checks[index].checks
        else { return .same }
        if checks[index].source.isEmpty, !state.source.isEmpty {
            setSource(from: state, of: index)
            assign(index, due: now.monotonic, at: now.monotonic)
            registry.changes.append(registry.instance(at: slot).key)
        }
        // No consumer has had such an instance from this node, so the sender's word does no harm.
        let isUnlisted = isJoining || checks[index].created == now.monotonic
        if let report = state.silenceReport {
            if isUnlisted { adopt(report, for: index, at: now) }
            suspect(index, at: now.monotonic)
        }
        guard let health = state.health, !isTooFarAhead(health.since, now) else { return .same }
        if let held = checks[index].latest?.health, !isTooFarAhead(held.since, now),
            !held.isOlder(than: health)
        {
            return held == health ? .same : .stale(record(at: slot, now.monotonic))
        }
        let age = min(max(0, state.healthAge).addingSaturated(inputAge), Duration.day)
        take(health, age: age, isTrusted: isUnlisted, for: index, at: now)
        // The owner has learned of the instance from a node that knows no sources.
        if state.source.isEmpty, !checks[index].source.isEmpty {
            tell([registry.instance(at: slot).key], from: .client, at: now.monotonic)
        }
        return .taken
    }

    /// Evidence that comes late moves no traffic until a new run has confirmed it.
    private mutating func take(
        _ health: Health, age: Int64, isTrusted: Bool, for index: Int, at now: Moment
    ) {
        let entry = checks[index]
        for check in entry.progress.indices where health.state != entry.latestState {
            if entry.checks[check].kind == .ttl {
                checks.schedule(index, check, at: now.monotonic, now: now.monotonic)
            } else if entry.progress[check].outcome != .silent {
                // This node needs as many results again as for any change.
                checks.update(index, check) { ($0.outcome, $0.streak) = (nil, 0) }
            }
        }
        hold(.init(health: health, reported: now.monotonic - age), for: index)
        let movesTraffic = (health.state == .critical) != (entry.acceptedState == .critical)
        guard movesTraffic, age > Node.timelyAgeMax, !isTrusted else {
            return acceptLatest(of: index, at: now)
        }
        suspect(index, at: now.monotonic)
        suspicions[index]?.notBefore = now.monotonic
        checks.scheduleReview(index, at: now.monotonic, now: now.monotonic)
    }

    /// The records of instances that do not pass, for anti-entropy. In case they do not all fit,
    /// each response begins at another place.
    func unwellRecords(bytesMax: Int, at now: Int64) -> [Record] {
        var (records, size) = ([Record](), 0)
        let start = Int(ByteHash.join(UInt64(bitPattern: now), 1) >> 33)
        for position in checks.entries.indices where size < bytesMax {
            guard let entry = checks.entries[(start + position) % checks.entries.count],
                entry.latestState != .passing || entry.isOutBySilence
            else { continue }
            records.append(record(at: entry.slot, now))
            size += records[records.count - 1].sizeEstimate
        }
        for slot in verdicts.keys.sorted() where size < bytesMax {
            guard let record = verdictRecord(of: registry.instance(at: slot).key.health, at: now)
            else { continue }
            records.append(record)
            size += record.sizeEstimate
        }
        return records
    }

    /// Called when the peer's digest of the states differs. Passing ones need not be sent: a peer
    /// that holds an older state sends it here, and gets the newer one back.
    mutating func resendHealth(to peer: Int, at now: Int64) {
        if cluster.joining != nil, cluster.peers[peer].target == nil { return }
        for case let entry? in checks.entries where entry.latestState != .passing {
            cluster.peers[peer].resends.append(registry.instance(at: entry.slot).key, since: now)
        }
    }
}
