/// Replicates the results of checks.
///
/// A `Health` travels and is stored with the record of its instance, but has a version of its own,
/// so it never competes with a client's write. The later one wins. The owner compares each result
/// with the state that it holds, and so corrects whatever another owner has left.
extension Node {
    /// Texts in records have at most 255 bytes.
    private static let reasonBytesMax = 250
    static let awaitingFirstPass = "its checks have not passed yet"

    /// Called by the owner when the state changes.
    mutating func report(
        _ state: Health.State, of index: Int, because reason: String, at now: Moment
    ) {
        let known = checks[index].health?.since
        let version = nextVersion(
            after: known.flatMap { isTooFarAhead($0, now) ? nil : $0 }, at: now)
        let health = Health(
            state, reason: Array(reason.utf8.prefix(Node.reasonBytesMax)), observer: selfOrigin,
            since: version)
        hold(health, for: index, at: now)
        tell([registry.instance(at: checks[index].slot).key], from: .client, at: now.monotonic)
    }

    /// Called with a client's register. The state travels in the same record as the instance, so no
    /// node lists the instance as up before; see `Check.startsCritical`.
    /// `old`: the checks before. Those that have passed do not start anew.
    mutating func awaitFirstPass(of slot: UInt32, after old: CheckedInstance?, at now: Moment) {
        let passed = old?.state == .critical ? [] : old?.checks ?? []
        guard let index = checks.index(of: slot), checks[index].health == nil,
            checks[index].checks.contains(where: { $0.startsCritical && !passed.contains($0) })
        else { return }
        report(.critical, of: index, because: Node.awaitingFirstPass, at: now)
    }

    private mutating func hold(_ health: Health, for index: Int, at now: Moment) {
        let (slot, old) = (checks[index].slot, checks[index].state)
        let key = registry.instance(at: slot).key
        checks.set(health, of: index, key: key, at: now.monotonic)
        showHealth(of: slot, at: now)
        if health.state == old { return }
        effects.append(.note(.checksChanged(key, health)))
        let kind: Event.Kind =
            switch health.state {
            case .passing: .passing
            case .warning: .warning
            case .critical: .critical
            }
        remember(
            kind, key, version: health.since, origin: health.observer, text: health.reason,
            at: health.since)
    }

    /// Merges what a record says of the checks, whatever its version, if they are the checks that
    /// are held here. `.stale` only if the sender holds an older `Health`.
    mutating func mergeHealth(_ state: Record.State, into slot: UInt32, at now: Moment) -> Merged {
        guard let index = checks.index(of: slot), state.health != nil || !state.source.isEmpty,
            Declarations(state.content).checks == checks[index].checks
        else { return .same }
        if checks[index].source.isEmpty, !state.source.isEmpty {
            checks.setSource(from: state, of: index)
            assign(index, due: now.monotonic, at: now.monotonic)
            registry.changes.append(registry.instance(at: slot).key)
        }
        guard let health = state.health, !isTooFarAhead(health.since, now) else { return .same }
        if let held = checks[index].health, !isTooFarAhead(held.since, now),
            !held.isOlder(than: health)
        {
            return held == health ? .same : .stale(record(at: slot, now.monotonic))
        }
        // This owner needs as many results again as for any change.
        for check in checks[index].progress.indices where health.state != checks[index].state {
            checks[index].progress[check].state = nil
            checks[index].progress[check].streak = 0
        }
        hold(health, for: index, at: now)
        // The owner has learned of the instance from a node that knows no sources.
        if state.source.isEmpty, !checks[index].source.isEmpty {
            tell([registry.instance(at: slot).key], from: .client, at: now.monotonic)
        }
        return .taken
    }

    /// Called when the peer's digest of the states differs. Passing ones need not be sent: a peer
    /// that holds an older state sends it here, and gets the newer one back.
    mutating func resendHealth(to peer: Int, at now: Int64) {
        guard cluster.peers[peer].target != nil else { return }
        for case let entry? in checks.entries where entry.state != .passing {
            cluster.peers[peer].resends.append(registry.instance(at: entry.slot).key, since: now)
        }
    }
}
