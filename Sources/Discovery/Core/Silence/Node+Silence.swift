/// What follows once a check is silent to all witnesses: the instance is out, after `remove_after`
/// it is hidden, and only after the ceiling it is removed. Until then an answer brings it back.
extension Node {
    /// Shows the latest reason too. `isDoubted`: the instance only gets a warning.
    mutating func conclude(
        _ agreement: Suspicion.Agreement, of index: Int, isDoubted: Bool, at now: Moment
    ) {
        let state: Health.State = isDoubted ? .warning : .critical
        let old = checks[index].silence.flatMap { $0.health.state == state ? $0 : nil }
        let doubt = isDoubted ? ", but most hosts are silent, so this may be the network" : ""
        let health = Health(
            state, reason: Array((agreement.reason + doubt.utf8).prefix(Node.reasonBytesMax)),
            observer: Array(agreement.witness.utf8), since: old?.health.since ?? now.wall)
        let since = old?.since ?? (isDoubted ? nil : agreement.outSince) ?? now.monotonic
        let silence = Silence(
            health: health, check: agreement.check, since: since, hiddenAt: old?.hiddenAt)
        if old == nil {
            setSilence(silence, of: index, at: now)
        } else if old?.health != health {
            changeHealth(of: index, at: now) { $0.silence = silence }
        }
        reportToEarlierNodes(index, at: now)
    }

    /// Takes over what another node, or this node before its restart, has concluded.
    mutating func adopt(_ report: SilenceReport, for index: Int, at now: Moment) {
        let entry = checks[index]
        guard entry.silence == nil, !entry.isImplicit, entry.checks.indices.contains(report.check),
            report.health.state == .critical
        else { return }
        let since = now.monotonic - min(max(0, report.age), Tombstones.lastingLifetime)
        changeHealth(of: index, at: now) {
            $0.silence = Silence(health: report.health, check: report.check, since: since)
        }
        hideIfDue(index, at: now)
    }

    /// Each node concludes by itself, so only the owner remembers the event.
    private mutating func setSilence(_ silence: Silence?, of index: Int, at now: Moment) {
        let old = checks[index]
        forgetHidden(index)
        changeHealth(of: index, at: now) { $0.silence = silence }
        announceFindings(of: index, at: now.monotonic)
        guard old.isOwned, checks[index].state != old.state else { return }
        let health = checks[index].health
        remember(
            Health(
                checks[index].state, reason: health?.reason ?? [],
                observer: silence?.health.observer ?? selfOrigin, since: now.wall), of: old.slot)
    }

    /// `findings`: the greatest of each check. The instance may be gone afterwards.
    mutating func reviewSilence(of index: Int, _ findings: [Finding], at now: Moment) {
        let entry = checks[index]
        guard let silence = entry.silence else { return }
        // A failure keeps the instance out until the evidence of it has come.
        let isAnswered = findings.allSatisfy {
            $0 == .passing || $0 == .unable || ($0 == .failing && entry.acceptedState == .critical)
        }
        if isAnswered, findings[silence.check] != .unable {
            checks.update(index) { $0.failingSince = now.monotonic }
            // The runs of a witness may have been slowed down.
            if silence.isHidden { requireRuns(of: index, since: now.monotonic, at: now.monotonic) }
            return setSilence(nil, of: index, at: now)
        }
        hideIfDue(index, at: now)
        guard entry.isOutBySilence, let agreement = suspicions[index]?.agreement,
            agreement.isConfirmed
        else { return }
        conclude(agreement, of: index, isDoubted: false, at: now)
        guard silence.isHidden, entry.isOwned, !doubt.isOn(in: entry.zone),
            let majority = roster.majoritySince(in: entry.zone),
            now.monotonic - max(silence.since, majority, leases.listeningSince)
                >= settings.protectionCeiling
        else { return }
        let seconds = Int((now.monotonic - silence.since) / Duration.second)
        let length = DurationText.text(milliseconds: seconds * 1_000)
        removeForGood(entry.slot, because: "it was silent for \(length)", at: now)
    }

    /// Nodes of release 1.1 ask no witnesses, and take an instance out only on a report.
    private mutating func reportToEarlierNodes(_ index: Int, at now: Moment) {
        let entry = checks[index]
        guard entry.isOwned, entry.isOutBySilence, entry.latestState != .critical,
            let reason = entry.silence?.health.reason,
            roster.members.contains(where: { !$0.isWitness })
        else { return }
        report(.critical, of: index, because: String(decoding: reason, as: UTF8.self), at: now)
    }

    // MARK: Hidden instances

    private mutating func hideIfDue(_ index: Int, at now: Moment) {
        guard checks[index].hiding ?? .max <= now.monotonic else { return }
        let instance = registry.instance(at: checks[index].slot)
        let place = place(of: instance, source: checks[index].source)
        changeHealth(of: index, at: now) { $0.silence?.hiddenAt = place }
        hidden[place, default: []].append(index)
        effects.append(.note(.hidden(instance.key)))
    }

    /// Called before a hidden instance is listed again, or goes.
    mutating func forgetHidden(_ index: Int) {
        guard let place = checks[index].silence?.hiddenAt else { return }
        hidden[place]?.removeAll { $0 == index }
        if hidden[place]?.isEmpty == true { hidden[place] = nil }
    }

    /// A new process has all of `remove_after` to come up.
    mutating func restartSilence(of index: Int, at now: Moment) {
        guard checks[index].isOutBySilence else { return }
        forgetHidden(index)
        changeHealth(of: index, at: now) {
            $0.silence?.since = now.monotonic
            $0.silence?.health.since = now.wall
            $0.silence?.hiddenAt = nil
        }
    }

    /// Removes the hidden instance whose address a client has given a new one. Only a node that has
    /// known for a while what most witnesses find does so. It takes the word of the same machine,
    /// and that of the same app if the newcomer would answer the probes of the hidden instance.
    mutating func removePredecessor(of slot: UInt32, from source: [UInt8], at now: Moment) {
        let new = registry.instance(at: slot)
        let place = place(of: new, source: source)
        guard let indices = hidden[place], indices.count == 1 else { return }
        let entry = checks[indices[0]]
        let isSameApp = registry.slots[Int(entry.slot)].app == registry.slots[Int(slot)].app
        let isProbed = entry.silence.map { entry.checks[$0.check].kind != .ttl } == true
        guard (isSameApp && isProbed) || (!source.isEmpty && source == entry.source),
            suspicions[indices[0]]?.findings.contains(.silent) == true, !doubt.isOn(in: entry.zone),
            roster.majoritySince(in: entry.zone) != nil,
            now.monotonic - roster.lastChange(in: entry.zone) >= Node.reconnectionTime
        else { return }
        // An address that several replicas share is a gateway's.
        let app = registry.applications[Int(registry.slots[Int(entry.slot)].app)]
        for member in app.zones.flatMap(\.members) where member.slot != slot {
            if self.place(of: member.instance, source: self.source(of: member.slot)) == place {
                return
            }
        }
        removeForGood(entry.slot, because: "a newer instance has its address", at: now)
    }

    /// The hash of zone, machine and port of the first address.
    private func place(of instance: Instance, source: [UInt8]) -> UInt64 {
        let (key, parts) = (instance.key, URLParts(instance.content.addresses.first ?? []))
        // Instances without a port have no address in common.
        let host = parts.map { Array($0.host) } ?? key.packed
        let zone = registry.hash.wide(key.packed.span.extracting(key.zone.range))
        return ByteHash.join(zone &+ UInt64(parts?.port ?? 0), machineHash(host, source: source))
    }
}

extension CheckedInstance {
    /// When the instance is to be hidden, monotonic; nil if it is not, or is already.
    var hiding: Int64? {
        guard let outSince, let removeAfter, silence?.isHidden == false else { return nil }
        return outSince + removeAfter
    }
}
