/// The three ways in which the registry's instances change: `insert`, `commit` and `remove`. Each
/// stores, lets consumers know, and keeps the other parts in step. `commit` also records the event.
extension Node {
    /// Further instances that may have to change after a change. Each consequence is judged when
    /// its turn comes, by what the registry then holds.
    enum Consequence {
        /// bilibili nodes may have to be shown the app's drained or failing instances in another
        /// way.
        case projections(AppIndex)
        /// The same for an instance whose health has changed.
        case projection(Slot)
        case dependents(ProtocolRules.Dependents)
    }

    mutating func commit(_ change: Change, to slot: Slot, in step: inout Step) {
        apply(change, to: slot, in: &step)
        commitConsequences(in: &step)
    }

    /// Puts a change of the instance's conditions into effect, if there is one.
    mutating func commitConditions(of slot: Slot, news: Health? = nil, in step: inout Step) {
        refresh(slot, news: news, in: &step)
        commitConsequences(in: &step)
    }

    /// Ends, because a consequence changes only what is out of date.
    mutating func commitConsequences(in step: inout Step) {
        while let consequence = consequences.popFirst() {
            switch consequence {
            case .projections(let app): reissueOutdated(in: app, in: &step)
            case .projection(let slot): apply(.reissue(for: .health), to: slot, in: &step)
            case .dependents(let dependents): refresh(dependents, in: &step)
            }
        }
    }

    /// Changes one instance, and queues the consequences for the others.
    mutating func apply(_ change: Change, to slot: Slot, in step: inout Step) {
        let (old, app) = (registry[slot], registry.app(of: slot))
        let new = instance(after: change, at: slot, in: step)

        store(new, at: slot, after: change, in: &step)
        step.record(change, from: old, to: new)
        tell(change, from: old, to: new, at: slot, in: &step)

        if new.liveness != old.liveness {
            step.log(.livenessChanged(new.key, new.liveness))
            if registry.follow(app) { announce(app, version: step.version, at: step.now) }
        }
        if new.liveness != old.liveness || new.servingSince != old.servingSince {
            noteTrafficChange(of: app, at: step.now)
        }
        queueDependents(from: old, to: new, in: app, news: change.news)
    }

    private mutating func store(
        _ new: Instance, at slot: Slot, after change: Change, in step: inout Step
    ) {
        let (old, held) = (registry[slot], registry.slots[Int(slot)])
        var (isStored, isShown) = (true, true)
        switch change {
        case .conditions where new.version == old.version:
            // Liveness is in no record and no list, and no record says that a copy is superseded.
            isStored =
                change.bearsOnHealth(of: old) || new.conditions.machine != old.conditions.machine
            isShown = isStored || new.isSuperseded != old.isSuperseded
        case .start: isShown = false
        case .exclusion, .weight:
            isStored = new.version != old.version || new.servingSince != old.servingSince
        default: break
        }
        registry.replace(
            slot, with: new,
            renewed: change.record.map { max(held.renewed, step.wall - $0.age) },
            isStored: isStored, isShown: isShown, isOfReview: change.isOfReview)
        if case .write(_, let state, _, _) = change {
            protocolRules.noteWrite(
                at: slot, in: held.app, from: old, to: state, registry, at: step.wall)
        }
        step.journal.retiredBytes += old.byteCount
        if change.isOfReview { return }
        reviews.noteChange(of: slot, in: held.app, at: step.now)
        watches.dropCatalog(of: held.app)
    }

    /// Tells consumers and bilibili nodes of a change, as far as they can see it. A review
    /// announces its exclusions and weights itself.
    private mutating func tell(
        _ change: Change, from old: Instance, to new: Instance, at slot: Slot, in step: inout Step
    ) {
        let (app, now) = (registry.app(of: slot), step.now)
        switch change {
        case .write(let record, _, let spec, _) where !old.holdsSame(spec.content, spec.status):
            announce(app, version: record.version, at: now)
            step.log(.replaced(new))
            step.logSlips(of: new)
        case .exclusion: cluster.replicateToBilibili(new.key, at: now)
        case .weight: break
        case .conditions:
            if new.version != old.version { cluster.replicateToBilibili(new.key, at: now) }
            if (new.version, new.contentHash, new.isUnlisted)
                == (old.version, old.contentHash, old.isUnlisted)
            {
                registry.dropViews(app)
            } else {
                announce(app, version: step.version, at: now)
                if new.isUnlisted { watches.prune(app, &registry) }
            }
            if change.bearsOnHealth(of: old),
                old.projection.isOut
                    || BilibiliPeers.isOutdated(slot, registry, hasPeer: cluster.hasBilibiliPeer)
            {
                consequences.append(.projection(slot))
            }
        case .reissue:
            cluster.replicateToBilibili(new.key, at: now)
            registry.dropViews(app)
        case .write where new.contentHash != old.contentHash:
            announce(app, version: step.version, at: now)
        case .write where new.mayHaveRestarted(since: old):
            registry.dropViews(app)
            watches.noteRestart(in: app, at: now)
        case .write, .version, .redated, .start: registry.dropViews(app)
        }
    }

    /// The app must exist, and `publish` must follow.
    mutating func insert(
        _ record: Record, _ state: Record.State, _ spec: InstanceSpec, into app: AppIndex,
        in step: inout Step
    ) -> Slot {
        var draft = Instance.Draft(
            key: record.key, spec: spec, origin: registry.internOrigin(record.origin),
            registered: state.registered, upSince: state.upSince,
            servingSince: statedStart(of: state, in: step) ?? state.upSince, version: record.version
        )
        draft.conditions.isDrained = registry.traffic.rules.isDrained(record.key)
        protocolRules.derive(&draft.conditions, of: record.key, spec.content, at: nil, registry)
        draft.conditions.exclusion = registry.exclusion(of: record.key, spec.content, in: app)
        draft.conditions.awaitsTraffic = !draft.conditions.isEmpty && awaitsTraffic(draft)
        draft.conditions.weight = provisionalWeight(of: draft, in: app, step)
        bilibili.annotate(&draft, registry.traffic.rules)
        let slot = registry.insert(
            Instance(draft), app: app, renewed: step.wall - record.age)
        reviews.noteChange(of: slot, in: app, at: step.now)
        if registry.apps[Int(app)].states.total == 1 { emptiedApps.remove(record.key.app) }
        registry.setAmendment(state.amendment, of: slot)
        protocolRules.noteWrite(at: slot, in: app, from: nil, to: state, registry, at: step.wall)
        let news = { Health(writeOf: record.version, at: record.origin) }
        queueDependents(from: nil, to: registry[slot], in: app, news: news())
        return slot
    }

    /// `cancelled`: the version of the deregistration; nil if the instance was not deregistered.
    /// `age`: how long ago a peer took the deregistration.
    mutating func remove(
        _ slot: Slot, cancelled: RecordVersion?, age: TimeSpan = .zero, isLasting: Bool = false,
        in step: inout Step
    ) {
        let (old, app) = (registry[slot], registry.app(of: slot))
        let isLasting = isLasting || leases.isPermanent(slot)
        if leases[slot].uncounted == nil { successors.noteDeparture(of: old.key, at: step.moment) }
        registry.remove(slot)
        protocolRules.noteWrite(at: slot, in: app, from: old, to: nil, registry, at: step.wall)
        reviews.noteChange(of: slot, in: app, at: step.now)
        step.journal.retiredBytes += old.byteCount
        leases.end(slot)
        forgetPorts(of: slot)
        crashes.hold(nil, on: old.key, at: slot)
        checks.forget(slot)
        cluster.forget(slot)
        newest.remove(of: app) { $0 == slot }
        own.noteRemoved(slot)
        if let cancelled {
            removals.addCancel(
                old.key, version: cancelled, age: age, isLasting: isLasting, at: step.now)
        }
        follow(removalOf: old, age: age, in: step)
        queueDependents(
            from: old, to: nil, in: app, news: Health(writeOf: cancelled ?? old.version, at: []))
        commitConsequences(in: &step)
        if registry.apps[Int(app)].states.total == 0 {
            emptiedApps.insert(old.key.app, at: step.now)
        }
        publish(app, version: cancelled, in: &step)
        watches.prune(app, &registry)
    }

    /// Lets all know that an app has changed. `version`: that of the write that changed it; nil if
    /// no write did.
    mutating func publish(_ app: AppIndex, version: RecordVersion?, in step: inout Step) {
        announce(app, version: version, at: step.now)
        commitConsequences(in: &step)
    }

    private mutating func announce(_ app: AppIndex, version: RecordVersion?, at now: Instant) {
        watches.publish(app, version: version, &registry, at: now)
        if registry.traffic.rules.hasDrains || hasHealthWork {
            consequences.append(.projections(app))
        }
        noteTrafficChange(of: app, at: now)
        noteChange(of: app)
    }

    /// The members of the cluster are the instances of one app.
    mutating func noteChange(of app: AppIndex) {
        if registry.apps[Int(app)].key == watches.nodesAppKey { cluster.noteMembersChanged() }
    }
}
