/// A registration, from the client's request to its response: it gets a version, is stored, and is
/// passed on.
extension Node {
    mutating func register(_ id: RequestID, _ sent: Registration, in step: inout Step) {
        step.journal.statistics.registrations += 1
        guard sent.sender.isClient else {
            return step.respond(to: id, mergeRelayed(sent, in: &step))
        }
        var registration = sent
        let (key, held) = (sent.key, registry.find(sent.key))
        if let response = screen(&registration, at: held, in: &step) {
            return step.respond(to: id, response)
        }
        let wasPermanent = isPermanent(key) || registration.replaces.contains { isPermanent($0) }
        let prospect = prospect(of: registration, at: step.now)
        let passed = passedChecks(of: held, registration)

        guard let write = versioned(registration, at: held, in: step) else {
            return step.respond(to: id, .noRoomInMetadata)
        }
        if let rejection = rejection(of: write) ?? put(write, in: &step) {
            step.recordRejection(rejection, of: key, version: write.record.version)
            return step.respond(to: id, rejection)
        }
        var keys = [key]
        if let slot = registry.find(key) {
            if write.call.source == .provider, let channel = registration.channel {
                watchPorts(of: slot, on: channel, at: step.now)
            }
            if !prospect.isProven { holdUntilFirstPass(slot, except: passed, in: &step) }
            if held == nil { removeUnlistedPredecessor(of: slot, on: sent.channel, in: &step) }
            keys += follow(registration, prospect, at: slot, in: &step)
        }

        // A registration with a basis is an update, which may take the instance out of traffic.
        let priority: Outbox.Priority = registration.basis == nil ? .registration : .withdrawal
        let lasting = wasPermanent || isPermanent(key) ? keys : []
        acknowledge(keys, as: priority, lasting: lasting, for: id, in: &step)
        if registration.basis != nil { followAction(key, at: step.now) }
    }

    // MARK: 1. The request is screened

    /// Returns the response to a registration that is not to be stored.
    private mutating func screen(
        _ registration: inout Registration, at held: Slot?, in step: inout Step
    ) -> Outcome? {
        if registration.age > .zero, !yieldToLaterWrites(&registration, in: &step) {
            return .done()
        }
        if registration.isEdit, let held, let rejection = asEdit(&registration, of: held) {
            return rejection
        }
        if let held, held == own.slot { return .ownInstance }
        guard let basis = registration.basis else { return nil }
        return basis == held.map { registry[$0].version } ? nil : .changedMeanwhile
    }

    // MARK: 2. It gets a version

    /// The version is above any that this node knows for the key. Nil if the metadata is too large.
    private mutating func versioned(
        _ registration: Registration, at held: Slot?, in step: borrowing Step
    ) -> VersionedWrite? {
        let (key, old, now) = (registration.key, held.map { registry[$0] }, step.now)
        // An instance that was evicted here may still be held by a peer.
        let version = step.nextVersion(
            after: old?.version, removals.cancelVersion(of: key, at: now),
            indirectDeregistration(of: registration, at: now),
            removals.evictionVersion(of: key, at: now), age: registration.age)
        var state = state(of: registration, at: step.wall)
        state.upSince = old?.upSince ?? step.wall
        // After an empty start, most new instances are old processes that register again.
        if old == nil, isReturning(key, state.content) { state.servingSince = .epoch }
        if registration.content.hasReservedKey {
            takeChecks(of: registration, at: held, into: &state)
        }
        if registration.basis != nil, let held { amend(held, with: &state) }
        if registration.isInPlace, let old { state.registered = old.registered }
        guard complete(&state, of: registration, at: held, version: version, now: now) else {
            return nil
        }
        // Scripts and importers repeat the registrations of permanent instances at any time.
        if let held, let old, !registration.isUpdate,
            registration.isFromProcess || !leases.isPermanent(held), old.isRestarted(by: state)
        {
            state.servingSince = step.wall
        }
        let spec = settings.spec(of: key, state)
        let call =
            held.map { signOfLife(in: registration, spec, of: $0, at: now) }
            ?? LastHeartbeat(.provider)
        let record = Record(
            key: key, version: version, kind: .instance(state), origin: own.origin, age: call.age)
        return VersionedWrite(record: record, state: state, spec: spec, call: call)
    }

    /// A client's registration as nodes keep it: without what a node has added to a list.
    func state(of registration: Registration, at wall: WallTime) -> Record.State {
        var state = Record.State(
            content: registration.content, status: registration.status,
            registered: wall - registration.age,
            upSince: wall)
        if registration.content.hasReservedKey { state.removeMarks() }
        return state
    }

    /// A registration with a basis is an update to other nodes: it yields to a deregistration or a
    /// registration that it has missed.
    private mutating func amend(_ slot: Slot, with state: inout Record.State) {
        let old = registry[slot]
        let (before, after) = (old.content.unpacked.metadata, state.content.unpacked.metadata)
        let changed = before.filter { !after.contains($0) } + after.filter { !before.contains($0) }
        var amendment = registry.amendments[slot] ?? Amendment(registerVersion: old.version)
        amendment.add(
            keys: changed.amendedKeys,
            hasStatus: state.clientStatus != old.clientStatus)
        (state.registered, state.amendment) = (old.registered, amendment)
    }

    /// Adds what checks need besides their declarations.
    private mutating func takeChecks(
        of registration: Registration, at stored: Slot?, into state: inout Record.State
    ) {
        var source = Source(registration.channel, at: own.origin)
        if let stored, registration.basis != nil,
            checks.isChecked(stored) || registration.isEdit && openPorts.holds(stored)
        {
            source = self.source(of: stored)
        }
        state.source = source.bytes
        state.checkHeaders =
            registration.checkHeaders
            + (stored.map { checks.entries.headers(of: $0, keptBy: registration, from: source) }
                ?? [])
    }

    /// An update is no heartbeat. It only starts the clock of a TTL that it adds.
    private mutating func signOfLife(
        in registration: Registration, _ spec: InstanceSpec, of slot: Slot, at now: Instant
    ) -> LastHeartbeat {
        let nothing = LastHeartbeat(.record, age: Record.noHeartbeat)
        if registration.keepsExpiredTTL,
            checks.entries.entry(of: slot)?.hasExpiredTTL(leases.heartbeats, at: now) == true
        {
            return nothing
        }
        guard registration.isUpdate else { return LastHeartbeat(.provider) }
        let old = registry[slot].declared.checks
        let addsTTL = spec.declared.checks.contains { $0.kind == .ttl && !old.contains($0) }
        return addsTTL ? LastHeartbeat(.presumed) : nothing
    }

    // MARK: 3. It is stored by `put`, and its checks begin

    private mutating func rejection(of write: VersionedWrite) -> Outcome? {
        if write.spec.declaresNothing { return nil }
        return write.state.checkHeaders.byteCount > CheckHeader.bytesMax
            ? .refused(.invalid, "headers and bodies of an instance's checks may have 8 KB in all")
            : checks.rejection(of: write.spec.declared, from: Source(bytes: write.state.source))
    }

    /// The checks that have passed for the same program; nil for a new program.
    private mutating func passedChecks(of held: Slot?, _ registration: Registration) -> [Check]? {
        guard let held, registration.content.hasReservedKey else { return nil }
        let (run, old) = (Declarations.runKey, registry[held].content)
        let isSameProgram =
            registration.basis != nil || old.value(for: run) == registration.content.value(for: run)
        return isSameProgram ? checks.entries.passedChecks(of: held) : nil
    }

    private mutating func holdUntilFirstPass(
        _ slot: Slot, except passed: [Check]?, in step: inout Step
    ) {
        guard checks.isChecked(slot) else { return }
        checks.holdUntilFirstPass(of: slot, except: passed, in: &step)
        carryOutCheckActions(in: &step)
    }

    private mutating func removeUnlistedPredecessor(
        of slot: Slot, on channel: Channel?, in step: inout Step
    ) {
        guard checks.entries.hasUnlisted else { return }
        let source = Source(channel, at: own.origin)
        checks.removePredecessor(
            of: slot, from: source, registry, isolatesApps: settings.isolatesApps, in: &step)
        carryOutCheckActions(in: &step)
    }

    // MARK: 4. It is passed on

    /// Replicates a client's write, and responds once it is safe. `lasting`: the keys that no
    /// heartbeat would bring back after a crash, so they have to be on the disk or at a peer.
    mutating func acknowledge(
        _ keys: [InstanceKey], as priority: Outbox.Priority, lasting: [InstanceKey],
        isFound: Bool = true, for id: RequestID, in step: inout Step
    ) {
        let storage = lasting.isEmpty ? .needless : self.storage
        let write = AckTracker.Write(request: id, storage: storage, isFound: isFound)
        let waiting = cluster.replicate(keys, as: priority, for: write, in: &step)
        if storage != .needless { store.append(urgent: lasting, waiting: waiting, since: step.now) }
    }

    mutating func isPermanent(_ key: InstanceKey) -> Bool {
        !leases.permanents.isEmpty && registry.find(key).map { leases.isPermanent($0) } == true
    }
}
