/// Registrations and deregistrations. A client's write gets a version above any that this node
/// knows, unless it is a kept write that has been overtaken. A relayed write is merged.
extension Node {
    mutating func register(_ id: RequestID, _ registration: Registration, in step: inout Step) {
        step.journal.statistics.registrations += 1
        guard registration.sender.isClient else {
            let record = registration.relayedRecord(
                held: registry.instance(registration.key), at: step.wall)
            let merged = merge(record, in: &step)
            if case .refused(let rejection) = merged { return step.respond(to: id, rejection) }
            // The relaying node does not say when it got the client's heartbeat, so the same
            // version renews nothing.
            if case .taken = merged {
                overruleBilibiliWrite(of: record.key, in: &step)
                cluster.replicate([record.key], from: registration.sender, at: step.now)
            }
            return step.respond(to: id, .done())
        }
        var registration = registration
        if registration.age > .zero, !yieldToLaterWrites(&registration, in: &step) {
            return step.respond(to: id, .done())
        }
        if registration.isEdit, let slot = registry.find(registration.key),
            let rejection = asEdit(&registration, of: slot)
        {
            return step.respond(to: id, rejection)
        }
        let wasPermanent =
            isPermanent(registration.key) || registration.replaces.contains { isPermanent($0) }
        if let rejection = putForClient(registration, in: &step) {
            return step.respond(to: id, rejection)
        }
        if !registration.replaces.isEmpty || !registration.follows.isEmpty {
            inheritActions(for: registration, in: &step)
        }
        var keys = [registration.key]
        for replaced in registration.replaces where replaced != registration.key {
            guard let slot = registry.find(replaced), slot != own.slot else { continue }
            cancelForClient(slot, age: registration.age, in: &step)
            keys.append(replaced)
        }
        removeMovedServices(shownBy: registration.key, registration.content, in: &step)
        // A registration with a basis is an update, such as a maintenance.
        let priority: Outbox.Priority = registration.basis == nil ? .registration : .withdrawal
        let isLasting = wasPermanent || isPermanent(registration.key)
        acknowledge(keys, as: priority, lasting: isLasting ? keys : [], for: id, in: &step)
        if registration.basis != nil { followAction(registration.key, at: step.now) }
    }

    private mutating func inheritActions(for registration: Registration, in step: inout Step) {
        for key in registration.replaces + registration.follows where key != registration.key {
            guard let old = registry.find(key), let new = registry.find(registration.key) else {
                continue
            }
            handOverActions(from: old, to: new, with: registration, in: &step)
        }
    }

    /// Returns the rejection, if there is one.
    private mutating func putForClient(_ registration: Registration, in step: inout Step)
        -> Outcome?
    {
        let key = registration.key
        let stored = registry.find(key)
        if let stored, stored == own.slot { return .ownInstance }
        let old = stored.map { registry[$0] }
        if let expected = registration.basis, expected != old?.version { return .changedMeanwhile }
        let mayDeclare = registration.content.hasReservedKey
        var actions = actionLog(of: key, stored, at: step.now)
        var cancelled = removals.cancelVersion(of: key, at: step.now)
        if mayDeclare, let byID = cancelByID(of: key, registration.content, at: step.now) {
            cancelled = max(cancelled ?? .min, byID.version)
            if stored == nil { actions.merge(ActionLog(cancelled: byID.version)) }
        }
        // An instance that was evicted here may still be held by a peer.
        let version = step.nextVersion(
            after: old?.version, cancelled, removals.evictionVersion(of: key, at: step.now),
            age: registration.age)
        var state = state(of: registration, at: step.wall)
        state.upSince = old?.upSince ?? step.wall
        // After an empty start, most new instances are old processes that register again.
        if old == nil, isReturning(key, state.content) { state.servingSince = .epoch }
        if mayDeclare { takeChecks(of: registration, at: stored, into: &state) }
        if registration.basis != nil, let stored { amend(stored, with: &state) }
        if registration.isInPlace, let old { state.registered = old.registered }
        let hasActions = mayDeclare || !actions.isEmpty
        if hasActions, !keepActions(actions, in: &state, of: registration, version: version) {
            return .refused(.invalid, "the metadata leaves no room for a maintenance or override")
        }
        // Scripts and importers repeat the registrations of permanent instances at any time.
        if let stored, let old, !registration.isUpdate,
            registration.isFromProcess || !leases.isPermanent(stored), old.isRestarted(by: state)
        {
            state.servingSince = step.wall
        }
        let spec =
            hasActions ? settings.spec(of: key, state) : InstanceSpec(state.content, state.status)
        let run = Declarations.runKey
        let isOtherProgram =
            mayDeclare && registration.basis == nil
            && old?.content.value(for: run) != state.content.value(for: run)
        let passed =
            mayDeclare && !isOtherProgram ? stored.map { checks.entries.passedChecks(of: $0) } : nil
        let call =
            stored.map { signOfLife(in: registration, spec, of: $0, at: step.now) }
            ?? LastCall(.provider)
        let record = Record(
            key: key, version: version, kind: .instance(state), origin: own.origin, age: call.age)
        let succeedsCopy = mayDeclare && registry.hasServingCopy(of: key, state.content)
        let invalid = mayDeclare ? rejection(of: spec.declared, state) : nil
        if let rejection = invalid ?? put(record, state, spec, call, in: &step) {
            step.recordRejection(rejection, of: key, version: version)
            return rejection
        }
        guard let slot = stored ?? registry.find(key) else { return nil }
        if call.source == .provider, let channel = registration.channel {
            watchPorts(of: slot, on: channel, at: step.now)
        }
        if mayDeclare {
            if !succeedsCopy { checks.holdUntilFirstPass(of: slot, except: passed, in: &step) }
            carryOutCheckActions(in: &step)
        }
        if stored == nil, checks.entries.hasUnlisted {
            let source = Source(registration.channel, at: own.origin)
            checks.removePredecessor(
                of: slot, from: source, registry, isolatesApps: settings.isolatesApps, in: &step)
            carryOutCheckActions(in: &step)
        }
        return nil
    }

    /// An update is no heartbeat. It only starts the clock of a TTL that it adds.
    private mutating func signOfLife(
        in registration: Registration, _ spec: InstanceSpec, of slot: Slot, at now: Instant
    ) -> LastCall {
        let nothing = LastCall(.record, age: Record.noHeartbeat)
        if registration.keepsExpiredTTL,
            checks.entries.entry(of: slot)?.hasExpiredTTL(leases.heartbeats, at: now) == true
        {
            return nothing
        }
        guard registration.isUpdate else { return LastCall(.provider) }
        let old = registry[slot].declared.checks
        let addsTTL = spec.declared.checks.contains { $0.kind == .ttl && !old.contains($0) }
        return addsTTL ? LastCall(.presumed) : nothing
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
            keys: changed.filter { OperatorActions.Kind($0) == nil }.map(\.key),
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

    private mutating func rejection(of declared: Declarations, _ state: Record.State) -> Outcome? {
        state.checkHeaders.byteCount > CheckHeader.bytesMax
            ? .refused(.invalid, "headers and bodies of an instance's checks may have 8 KB in all")
            : checks.rejection(of: declared, from: Source(bytes: state.source))
    }

    /// `key`: nil if an ID has found none.
    mutating func cancel(
        _ id: RequestID, _ key: InstanceKey?, _ cancellation: Cancellation, in step: inout Step
    ) {
        step.journal.statistics.cancels += 1
        guard let key, !cancellation.sender.isClient else {
            return cancelForClient(id, key, cancellation, in: &step)
        }
        let stored = registry.find(key)
        if step.isTooFarAhead(cancellation.version) {
            return step.respond(to: id, .tooFarAhead("dirty_timestamp"))
        }
        if let record = cancellation.relayedRecord(of: key, held: stored.map { registry[$0] }),
            case .taken = merge(record, in: &step)
        {
            cluster.replicate([key], as: .withdrawal, from: cancellation.sender, at: step.now)
        }
        step.respond(to: id, stored == nil ? .notFound() : .done())
    }

    /// A deregistration that finds nothing is kept by name where the instance may still come from.
    /// After a kept deregistration, that may be another `discovery forward`.
    private mutating func cancelForClient(
        _ id: RequestID, _ key: InstanceKey?, _ cancellation: Cancellation, in step: inout Step
    ) {
        let age = cancellation.age
        if let key, isOvertaken(key, age: age, in: &step) { return step.respond(to: id, .done()) }
        var keys = cluster.hasPeers ? cancellation.tombstones : []
        let stored = key.flatMap { registry.find($0) }
        if let stored, stored == own.slot { return step.respond(to: id, .ownInstance) }
        if let key, stored == nil, !key.isOfNode,
            age > .zero || cluster.hasUnreachablePeer
                || removals.lastRecord(of: key, at: step.now) != nil
        {
            keys.append(key)
        }
        for name in keys {
            let version = step.nextVersion(
                after: removals.cancelVersion(of: name, at: step.now),
                removals.evictionVersion(of: name, at: step.now), age: age)
            removals.addCancel(name, version: version, age: .zero, isLasting: false, at: step.now)
        }
        // The client may be repeating a deregistration that still waits for the disk.
        let awaited = store.awaitedKey.map { [$0] } ?? []
        guard let key else {
            return acknowledge(keys, as: .withdrawal, lasting: awaited, for: id, in: &step)
        }
        guard let stored else {
            cluster.replicate(keys, as: .withdrawal, at: step.now)
            return acknowledge(
                [], as: .withdrawal, lasting: awaited, isFound: false, for: id, in: &step)
        }
        let lasting = leases.isPermanent(stored) ? [key] + keys : []
        cancelForClient(stored, age: age, in: &step)
        for name in keys { applyCancelByID(name, in: &step) }
        acknowledge([key] + keys, as: .withdrawal, lasting: lasting, for: id, in: &step)
    }

    /// A deregistration that the node has decided on. It has the version of the instance, so that a
    /// registration which this node has missed outlives it.
    mutating func deregister(_ slot: Slot, because reason: String, in step: inout Step) {
        let old = registry[slot]
        remove(slot, cancelled: old.version, in: &step)
        step.record(
            .cancelled, old.key, version: old.version, origin: own.origin, text: Array(reason.utf8))
        cluster.replicate([old.key], as: .withdrawal, at: step.now)
    }

    private mutating func cancelForClient(_ slot: Slot, age: TimeSpan, in step: inout Step) {
        let old = registry[slot]
        let version = step.nextVersion(after: old.version, age: age)
        remove(slot, cancelled: version, in: &step)
        step.log(.removed(old.key))
        step.record(.cancelled, old.key, version: version, origin: own.origin)
    }
}
