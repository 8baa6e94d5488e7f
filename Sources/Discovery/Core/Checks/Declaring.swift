/// Puts the `Declarations` of instances into effect.
extension Node {
    func declarations(of key: InstanceKey, _ content: InstanceContent) -> Declarations {
        content.hasReservedKey && settings.isHealthAware && !key.isOfNode
            ? Declarations(content) : Declarations()
    }

    /// The refusal of a client's write whose declarations are malformed or not allowed. `slot`: for
    /// a `set`, which may keep the checks that the instance has.
    func refusal(
        of key: InstanceKey, _ content: InstanceContent, source: [UInt8], slot: UInt32? = nil
    ) -> Outcome? {
        let declared = declarations(of: key, content)
        let old = slot.map { declarations(of: key, registry.instance(at: $0).content) }
        if let problem = declared.problem, problem != old?.problem {
            return .refused(.invalid, problem)
        }
        for check in declared.checks where check.kind != .ttl {
            guard old?.checks.contains(check) != true,
                let objection = checkRule?(check, address(in: source))
            else { continue }
            return .refused(.invalid, "the check \(check.subject) is not allowed: \(objection)")
        }
        return nil
    }

    /// Starts the lease of a new instance, or the one that it declares now.
    mutating func grantLease(
        _ slot: UInt32, _ declared: Declarations, _ lease: Leases.Lease
    ) {
        let key = registry.instance(at: slot).key
        let isPermanent = declared.lifetime == .permanent
        if isPermanent { permanents.insert(slot) }
        // The renewals of a permanent instance matter only to a TTL check.
        if isPermanent, declared.renewalInterval == nil { return }
        leases.grant(
            slot, zone: key.packed.span.extracting(key.zone.range), at: lease.renewed,
            hasRenewed: lease.hasRenewed, isHere: lease.isHere, claim: lease.claim,
            length: declared.leaseLength)
        if isPermanent { leases.setExemption(.permanent, of: slot) }
    }

    /// Called before an instance is replaced by one with other content.
    mutating func redeclare(_ slot: UInt32, _ content: InstanceContent, at now: Moment) {
        let old = registry.instance(at: slot)
        let (before, declared) = (
            declarations(of: old.key, old.content), declarations(of: old.key, content)
        )
        if before == declared { return }
        if (before.lifetime, before.renewalInterval) != (
            declared.lifetime, declared.renewalInterval
        ) {
            dropVerdict(on: slot, at: now)
            ports.reset(slot)
            var lease = leases[slot]
            // A shorter lease counts from now: the client did not know of it before.
            if lease.state == .none
                || declared.leaseLength ?? settings.lease < leases.length(of: slot)
            {
                lease.renewed = now.monotonic
            }
            leases.end(slot)
            permanents.remove(slot)
            grantLease(slot, declared, lease)
        }
        if before.checksToRun != declared.checksToRun {
            removeChecks(of: slot)
            showHealth(of: slot, at: now)
        }
        addChecks(of: slot, declared, at: now.monotonic)
    }

    /// `noteSource` follows, and picks the owner.
    mutating func addChecks(of slot: UInt32, _ declared: Declarations, at now: Int64) {
        if declared.checksToRun.isEmpty { return }
        let key = registry.instance(at: slot).key
        let zone = Roster.zone(key.packed.span.extracting(key.zone.range))
        let index =
            checks.index(of: slot)
            ?? checks.insert(
                CheckedInstance(slot: slot, checks: declared.checksToRun, zone: zone, at: now))
        checks.update(index) { $0.removeAfter = declared.removeAfter }
    }

    mutating func removeChecks(of slot: UInt32) {
        guard let index = checks.index(of: slot) else { return }
        forgetHidden(index)
        suspicions[index] = nil
        checks.remove(index)
    }

    /// Called when a new version is stored. `isNewProcess`: it comes from a register.
    mutating func noteSource(
        in state: Record.State, of slot: UInt32, isNewProcess: Bool, at now: Moment
    ) {
        guard let index = checks.index(of: slot) else { return }
        let time = now.monotonic
        setSource(from: state, of: index)
        assign(index, due: time, at: time)
        let mayBeHidden = checks[index].removeAfter != nil
        if mayBeHidden ? isNewProcess : checks[index].silence?.isHidden == true {
            restartSilence(of: index, at: now)
        }
        guard isNewProcess else { return }
        checks.update(index) { $0.failingSince = time }
        if !checks[index].progress.isEmpty, checks[index].state != .passing {
            checks.start(index, due: time, now: time)
        }
    }

    /// Takes what a register has brought besides its content.
    mutating func setSource(from state: Record.State, of index: Int) {
        if !state.source.isEmpty {
            checks.update(index) { ($0.source, $0.headers) = (state.source, state.checkHeaders) }
        }
        let machine = machineHash(of: checks[index], state.content)
        let source = checks[index].source
        let isProbed = checks[index].checks.contains { $0.kind != .ttl }
        let caller = isProbed || source.isEmpty ? machine : registry.hash.wide(source.span)
        checks.update(index) { ($0.machine, $0.caller) = (machine, caller) }
    }

    /// The address that the instance was registered from, if it has checks.
    func source(of slot: UInt32) -> [UInt8] {
        checks.index(of: slot).map { checks[$0].source } ?? []
    }

    /// The headers that a register keeps. To another source, `localhost` is another target.
    func keptHeaders(of slot: UInt32, _ registration: Registration, from source: [UInt8])
        -> [CheckHeader]
    {
        let declared =
            registration.keptChecks.isEmpty ? [] : Declarations(registration.content).checks
        return checkHeaders(of: slot, keptIn: registration.content).filter {
            registration.keptChecks.contains($0.check)
                && (declared[$0.check].host != "localhost" || source == self.source(of: slot))
        }
    }

    /// The headers of those checks that new content has unchanged. Otherwise a `set` could send the
    /// secrets of one check to the target of another.
    func checkHeaders(of slot: UInt32, keptIn content: InstanceContent) -> [CheckHeader] {
        guard let index = checks.index(of: slot), !checks[index].headers.isEmpty else { return [] }
        let (old, new) = (checks[index].checks, Declarations(content).checks)
        return checks[index].headers.compactMap { header in
            guard header.check < old.count else { return nil }
            if old == new { return header }
            return new.firstIndex(of: old[header.check]).flatMap {
                CheckHeader(check: $0, name: header.name, value: header.value)
            }
        }
    }
}
