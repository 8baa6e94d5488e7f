/// A heartbeat, from the client's request to the peers: it renews a lease, and is passed on.
extension Node {
    /// The hot path.
    mutating func renew(_ key: Span<UInt8>, _ renewal: Renewal, in step: inout Step) -> Outcome {
        step.journal.statistics.renewals += 1
        guard let slot = registry.find(key) else {
            if renewal.sender.isClient { noteUnknown(key, at: step.now) }
            return .notFound(hasSiblings: registry.hasSiblings(of: key))
        }
        if !renewal.sender.isClient,
            let conflict = renewal.conflict(
                with: registry[slot], renewed: registry.slots[Int(slot)].renewed)
        {
            noteConflictingRenewal(of: slot, from: renewal.sender, in: &step)
            return conflict
        }
        if let source = renewal.unauthorizedSource, !mayRenew(slot, withoutRightFrom: source) {
            return .notFound()
        }
        let isForeign = renewal.check == nil && isForeign(renewal.channel, to: slot)
        // The client registers again, and so takes the place of a dead instance with its name.
        if isForeign, isDead(slot, at: step.now) { return .notFound() }
        if let check = renewal.check {
            noteHeartbeat(of: slot, check: Int(check), in: &step)
        } else {
            let source: LastHeartbeat.Source =
                isForeign ? .otherMachine : renewal.sender.isClient ? .provider : .olderPeer
            noteHeartbeat(of: slot, by: source, from: renewal.sender, in: &step)
        }
        if !successors.isIdle { findPredecessors(of: slot, in: &step) }
        if isForeign {
            crashes.suspectForOtherMachine(registry[slot], at: slot, openPorts[slot], now: step.now)
        } else if let channel = renewal.channel {
            watchPorts(of: slot, on: channel, at: step.now)
        }
        return .renewed(registry[slot], renewed: step.wall)
    }

    /// Takes a heartbeat that was sent `age` ago, and passes it on if it is news.
    @inline(__always)
    mutating func noteHeartbeat(
        of slot: Slot, by source: LastHeartbeat.Source, age: TimeSpan = .zero, from sender: Sender,
        in step: inout Step
    ) {
        let call = LastHeartbeat(source, age: step.aged(age))
        guard let known = noteLastCall(call, of: slot, in: &step) else { return }
        // The checking node of a TTL may be in another zone, and waits only half a second.
        let slack = checks.hasTTL(slot) ? .zero : leases.overdueAfter(of: slot) - known
        cluster.replicateRenewal(of: slot, from: sender, slack: slack, at: step.now)
    }

    /// The only function that gives or renews a lease. Returns the age of the heartbeat that was
    /// known, if the call is later.
    @discardableResult
    mutating func noteLastCall(_ call: LastHeartbeat, of slot: Slot, in step: inout Step)
        -> TimeSpan?
    {
        guard leases.heartbeats[slot].isTracked else {
            if slot != own.slot, !leases.isPermanent(slot) { grantLease(to: slot, call, in: step) }
            return nil
        }
        let (age, known) = (call.age, leases.heartbeats.age(of: slot, at: step.now))
        if age < known {
            registry.renew(slot, wall: step.wall - age)
            // The store has the time of a heartbeat that was this old.
            if known >= settings.overdueAfter || leases.isOverdue(slot)
                || leases.isPermanent(slot)
                    && Transaction.Row.timesEachHeartbeat(of: registry[slot].key)
            {
                let isInTime = age < min(settings.overdueAfter, leases.overdueAfter(of: slot))
                if !store.noteHeartbeat(of: slot, isInTime: isInTime) { registry.markUnsaved(slot) }
            }
        }
        leases.renew(slot, at: step.now - age, by: call.source)
        if age < known { noteSignOfLife(of: slot, in: &step) }
        if !crashes.reports.isEmpty { reviewCrash(of: slot, after: call, in: &step) }
        return age < known ? known : nil
    }

    private mutating func grantLease(to slot: Slot, _ call: LastHeartbeat, in step: borrowing Step)
    {
        let instance = registry[slot]
        // An instance that starts in the future has the time of a clock that is ahead.
        let isAhead = instance.upSince > step.wall + 2 * TimeSpan.second
        // A new registration arrives within a second, so the provider of an older one has renewed.
        leases.grant(
            slot, of: instance.key, instance.declared, at: step.now - call.age, by: call.source,
            hasRenewed: call.age >= TimeSpan.second, claim: isAhead ? .nothing : .addressOrPlace)
        if instance.key.isOfNode { updateUncounted(slot) }
    }

    // MARK: TTL checks that are renewed one by one

    /// The client has renewed one check here. Of several TTLs each has its own clock, and those
    /// travel in the record.
    mutating func noteHeartbeat(of slot: Slot, check: Int, in step: inout Step) {
        guard registry[slot].declared.checks.count(where: { $0.kind == .ttl }) > 1,
            check < Declarations.checksMax, leases.isPermanent(slot)
        else { return noteHeartbeat(of: slot, by: .provider, from: .client, in: &step) }
        guard leases.renew(slot, check: check, at: step.now) else { return }
        noteSignOfLife(of: slot, in: &step)
        cluster.replicateRenewal(of: slot, at: step.now)
    }

    /// `ages`: one for each check, as `Heartbeats.checkAges` gives them.
    mutating func noteHeartbeats(of slot: Slot, ages: [TimeSpan?], in step: inout Step) {
        var isNews = false
        for case (let check, let age?) in ages.prefix(Declarations.checksMax).enumerated() {
            isNews = leases.renew(slot, check: check, at: step.now - max(.zero, age)) || isNews
        }
        if isNews { noteSignOfLife(of: slot, in: &step) }
    }

    // MARK: The address that a heartbeat comes from

    /// Whether a heartbeat comes from another address than the registration. A loopback address
    /// does not tell machines apart. Of an instance with checks, only the death matters.
    @inline(__always)
    private mutating func isForeign(_ channel: Channel?, to slot: Slot) -> Bool {
        guard let channel else { return false }
        if let source = openPorts.machine(of: slot) { return source != channel.source }
        guard !checks.isEmpty, isDown(slot), let source = machine(of: slot) else { return false }
        return source != channel.source
    }

    /// Whether a heartbeat needs no right to write the app. Unless the node knows the address of
    /// the registration, only loopback shows that the sender is no stranger.
    private mutating func mayRenew(_ slot: Slot, withoutRightFrom source: Channel.Address) -> Bool {
        machine(of: slot).map { $0 == source } ?? Source.isLoopback(source)
    }

    /// Where the registration came from, which decides whom the nodes may call.
    mutating func source(of slot: Slot) -> Source {
        guard !checks.isChecked(slot), let port = openPorts[slot] else {
            return checks.source(of: slot)
        }
        return Source(bytes: port.source)
    }

    /// The address of the registration; nil if it is unknown or loopback.
    private mutating func machine(of slot: Slot) -> Channel.Address? {
        if let source = openPorts.machine(of: slot) { return source }
        let source = checks.source(of: slot)
        return source.isKnown && source.localNode == nil ? Source.halves(of: source.bytes) : nil
    }

    /// Whether another machine may take the instance's name.
    private mutating func isDead(_ slot: Slot, at now: Instant) -> Bool {
        isDown(slot) || now - (crashes.unansweredSince(slot) ?? now) >= leases.length(of: slot)
    }

    /// An expired TTL is what a heartbeat mends, wherever that comes from.
    private mutating func isDown(_ slot: Slot) -> Bool {
        let liveness = registry[slot].liveness
        return liveness == .failing || liveness == .unreachable && !checks.hasTTL(slot)
    }
}
