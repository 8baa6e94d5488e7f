/// Crashed instances: they are critical, so consumers see them as waiting.
///
/// A verdict is a record beside one version of the instance. It holds until the client is heard
/// again. Renewals reach all nodes anyway, so no record says that an instance has recovered. A
/// verdict is in no digest and not stored: each round of anti-entropy sends it again.
extension Node {
    struct HeldVerdict {
        let verdict: Health
        /// `Health.since`, monotonic.
        let time: Int64
    }

    /// Called with the evidence of this node's own probes.
    mutating func declareCritical(_ slot: UInt32, because reason: String, at now: Moment) {
        guard verdicts[slot] == nil else { return ports.reset(slot) }
        let verdict = Health(
            .critical, reason: Array(reason.utf8), observer: selfOrigin, since: now.wall)
        statistics.crashes += 1
        hold(HeldVerdict(verdict: verdict, time: now.monotonic), for: slot, at: now)
        tell([registry.instance(at: slot).key.health], from: .client, at: now.monotonic)
    }

    mutating func mergeVerdict(_ record: Record, _ reason: [UInt8], at now: Moment) -> Merged {
        guard let slot = registry.find(record.key.instance.packed.span), slot != selfSlot,
            verdicts[slot] == nil, !permanents.contains(slot)
        else { return .same }
        let held = registry.instance(at: slot).version
        let version = isSameWrite(held, record.version) ? record.version : held
        let age = min(max(0, record.silence).addingSaturated(inputAge), Duration.day)
        if version > record.version || leases.silence(of: slot, at: now.monotonic) <= age {
            return .stale(self.record(at: slot, now.monotonic))
        }
        if version < record.version { return .same }
        let verdict = Health(
            .critical, reason: reason, observer: record.origin,
            since: now.wall.subtractingSaturated(age))
        hold(HeldVerdict(verdict: verdict, time: now.monotonic - age), for: slot, at: now)
        return .taken
    }

    private mutating func hold(_ held: HeldVerdict, for slot: UInt32, at now: Moment) {
        verdicts[slot] = held
        // If the verdict is wrong, the ports have to prove themselves again before the next one.
        ports.reset(slot)
        noteDeparture(of: slot, at: now)
        leases.setExemption(.crashed, of: slot)
        let instance = registry.instance(at: slot)
        showHealth(of: slot, at: now)
        effects.append(.note(.critical(instance.key, held.verdict)))
        remember(
            .critical, instance.key, version: instance.version, origin: held.verdict.observer,
            text: held.verdict.reason, at: held.verdict.since)
    }

    /// Called when the client was heard, here or at another node. Ends an earlier verdict.
    @inline(__always)
    mutating func reviewVerdict(on slot: UInt32, at now: Moment) {
        if !suspicions.isEmpty { heartbeatArrived(for: slot, at: now.monotonic) }
        guard !verdicts.isEmpty, let held = verdicts[slot],
            leases[slot].renewed >= held.time
        else { return }
        dropVerdict(on: slot, at: now)
        // Renewals are gathered for a while, and writes are sent at once.
        if leases.isHeardHere(slot) {
            tell([registry.instance(at: slot).key], from: .client, at: now.monotonic)
        }
    }

    mutating func dropVerdict(on slot: UInt32, at now: Moment) {
        guard verdicts.removeValue(forKey: slot) != nil else { return }
        leases.setExemption(nil, of: slot)
        let instance = registry.instance(at: slot)
        showHealth(of: slot, at: now)
        effects.append(.note(.recovered(instance.key)))
        remember(.recovered, instance.key, version: instance.version, at: now.wall)
    }

    /// `key` is an `InstanceKey.health`.
    func verdictRecord(of key: InstanceKey, at now: Int64) -> Record? {
        guard let slot = registry.find(key.instance.packed.span), let held = verdicts[slot] else {
            return nil
        }
        return Record(
            key: key, version: registry.instance(at: slot).version,
            kind: .critical(reason: held.verdict.reason), origin: held.verdict.observer,
            silence: now - held.time)
    }

    mutating func resendVerdicts(to peer: Int, at now: Int64) {
        if cluster.peers[peer].isOlderRelease { return }
        for slot in verdicts.keys.sorted() {
            cluster.peers[peer].resends.append(registry.instance(at: slot).key.health, since: now)
        }
    }
}
