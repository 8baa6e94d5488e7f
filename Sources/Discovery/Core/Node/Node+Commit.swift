/// The three ways in which the registry's instances change: `insert`, `commit` and `remove`. Each
/// stores, lets consumers know, and keeps the other parts in step. `commit` also records the event.
extension Node {
    /// A change of an instance that stays. A new condition is one more case.
    enum Change {
        /// A newer version from its client, here or at a peer.
        case write(Record, Record.State, InstanceSpec, servingSince: WallTime)
        case drain(isOn: Bool)
        case crash(Health?)
        /// `news`: what has changed the state; nil if nothing has, or another node records that.
        case check(Health?, isHidden: Bool, news: Health?)
        /// `news`: the same for the machine's record.
        case machine(MachineRecords?, news: Health?)
        case supersession(isOn: Bool)
        /// An observation has changed that is no condition.
        case liveness
        /// The key of the rule. A review publishes the exclusions and weights of an app together.
        case exclusion(InstanceKey?)
        case weight(ShapedWeight?)
        /// Another `Instance.servingSince`.
        case start(WallTime)
        /// The same write in another version.
        case version(RecordVersion)
        /// The same write, at the time when it was really made.
        case redated(Redating)
        /// Legacy peers with this gap are to take the instance anew; see `LegacyPeers`.
        case reissue(for: Gaps)

        var isOfReview: Bool {
            switch self {
            case .exclusion, .weight: true
            default: false
            }
        }

        fileprivate var isWrite: Bool { if case .write = self { true } else { false } }

        fileprivate var mayListAgain: Bool {
            switch self {
            case .check(_, isHidden: false, _), .supersession(isOn: false): true
            default: false
            }
        }
    }

    mutating func commit(_ change: Change, to slot: Slot, in step: inout Step) {
        if change.mayListAgain, registry[slot].isHidden {
            updateExclusion(ofUnlisted: slot, in: &step)
        }
        let (old, app) = (registry[slot], registry.app(of: slot))
        var draft = old.draft
        var renewed: WallTime?
        switch change {
        case .write(let record, let state, let spec, let servingSince):
            (draft.spec, draft.version) = (spec, record.version)
            draft.servingSince = max(old.servingSince, servingSince)
            (draft.registered, draft.upSince) = (state.registered, state.upSince)
            draft.origin = registry.internOrigin(record.origin)
            draft.conditions.isDrained = registry.traffic.rules.isDrained(record.key)
            draft.conditions.machine = registry.machine(of: record.key, spec.content)
            if registry.traffic.rules.hasTrafficRules, spec.content != old.content {
                draft.conditions.exclusion = registry.exclusion(
                    of: old.key, spec.content, in: app)
            }
            if let weight = provisionalWeight(of: draft, in: app, step),
                weight.isOfBase != old.shapedWeight?.isOfBase
            {
                draft.conditions.weight = weight
            }
            draft.projection.isOut =
                old.isCritical && LegacyPeers.projectsOut(draft, at: slot, registry, cluster.gaps)
            renewed = max(
                registry.slots[Int(slot)].renewed, step.wall - record.silence)
        case .drain(let isOn):
            draft.conditions.isDrained = isOn
            legacy.reissue(&draft, for: .exchange, at: slot, registry, cluster.gaps)
        case .crash(let health): (draft.conditions.crash, draft.projection.isOut) = (health, false)
        case .check(let health, let isHidden, _):
            (draft.conditions.check, draft.conditions.isHidden) = (health, isHidden)
            draft.projection.isOut = false
        case .machine(let machine, _): draft.conditions.machine = machine
        case .supersession(let isOn): draft.conditions.isSuperseded = isOn
        case .liveness: break
        case .weight(let weight): draft.conditions.weight = weight
        case .start(let time): draft.servingSince = time
        case .exclusion(let rule):
            draft.conditions.exclusion = rule
            if legacy.marksDrains {
                legacy.reissue(&draft, for: .exchange, at: slot, registry, cluster.gaps)
            }
        case .version(let version): draft.version = version
        case .redated(let redating):
            draft.version = redating.corrected(old.version)
            draft.registered = redating.corrected(old.registered)
            draft.upSince = redating.corrected(old.upSince)
            draft.servingSince = redating.corrected(old.servingSince)
        case .reissue(let gap): legacy.reissue(&draft, for: gap, at: slot, registry, cluster.gaps)
        }
        // No review has kept the weight of an unlisted instance up to date.
        if old.isHidden { draft.conditions.weight = provisionalWeight(of: draft, in: app, step) }
        draft.conditions.liveness = liveness(of: slot, draft.conditions, at: step.now)
        followStart(of: &draft, at: slot, by: change, in: step)
        legacy.annotate(&draft, registry.traffic.rules)
        let new = Instance(draft)
        let (isStored, isShown) =
            switch change {
            case .liveness: (false, false)
            case .start: (true, false)
            case .supersession: (false, true)
            case .exclusion, .weight:
                (new.version != old.version || new.servingSince != old.servingSince, true)
            default: (true, true)
            }
        registry.replace(
            slot, with: new, renewed: renewed, isStored: isStored, isShown: isShown,
            isOfReview: change.isOfReview)
        if !change.isOfReview { reviews.noteChange(of: slot, in: app, at: step.now) }
        step.journal.retiredBytes += old.byteCount
        if !change.isOfReview { watches.dropCatalog(of: app) }
        step.record(change, from: old, to: new)

        switch change {
        case .write(let record, _, let spec, _) where !old.holdsSame(spec.content, spec.status):
            publish(app, version: record.version, in: &step)
            step.log(.replaced(new))
            step.logSlips(of: new)
        case .exclusion: cluster.replicate(new.key, toPeersLacking: .exchange, at: step.now)
        case .weight: break
        case .drain:
            cluster.replicate(new.key, toPeersLacking: .exchange, at: step.now)
            publish(app, version: step.version, in: &step)
        case .crash, .check:
            if new.contentHash == old.contentHash, new.isHidden == old.isHidden {
                registry.dropViews(app)
            } else {
                publish(app, version: step.version, in: &step)
                if new.isHidden { watches.prune(app, &registry) }
            }
            if old.projection.isOut
                || LegacyPeers.projectsOut(draft, at: slot, registry, cluster.gaps)
            {
                commit(.reissue(for: .health), to: slot, in: &step)
            }
        case .supersession:
            publish(app, version: step.version, in: &step)
            watches.prune(app, &registry)
        case .reissue(let gap):
            cluster.replicate(new.key, toPeersLacking: gap, at: step.now)
            registry.dropViews(app)
        case .machine where new.contentHash != old.contentHash,
            .write where new.contentHash != old.contentHash:
            publish(app, version: step.version, in: &step)
        case .write where new.mayHaveRestarted(since: old):
            registry.dropViews(app)
            watches.noteRestart(in: app, at: step.now)
        case .write, .version, .redated, .machine, .liveness, .start:
            registry.dropViews(app)
        }
        if new.liveness != old.liveness {
            step.log(.livenessChanged(new.key, new.liveness))
            if registry.follow(app) { publish(app, version: step.version, in: &step) }
        }
        if new.liveness != old.liveness || new.servingSince != old.servingSince {
            noteTrafficChange(of: app, at: step.now)
        }
        if old.key.isOfMachine {
            applyMachineRecord(old.key, old.content, new.content, news: change.news, in: &step)
        }
        if new.version != old.version || new.isCritical != old.isCritical || change.isWrite {
            reviewCopies(of: old, new, in: app, in: &step)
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
        draft.conditions.machine = registry.machine(of: record.key, spec.content)
        draft.conditions.exclusion = registry.exclusion(of: record.key, spec.content, in: app)
        draft.conditions.awaitsTraffic = !draft.conditions.isEmpty && awaitsTraffic(draft)
        draft.conditions.weight = provisionalWeight(of: draft, in: app, step)
        legacy.annotate(&draft, registry.traffic.rules)
        let slot = registry.insert(
            Instance(draft), app: app, renewed: step.wall - record.silence)
        reviews.noteChange(of: slot, in: app, at: step.now)
        if registry.apps[Int(app)].states.total == 1 { emptiedApps.remove(record.key.app) }
        registry.setAmendment(state.amendment, of: slot)
        registry.setOrderVersions(state.orderVersions, of: slot)
        registry.indexIDs(of: slot, from: nil, to: spec.content, at: step.wall)
        if record.key.isOfMachine {
            let news = Health(writeOf: record.version, at: record.origin)
            applyMachineRecord(record.key, spec.content, news: news, in: &step)
        }
        return slot
    }

    /// `cancelled`: the version of the cancel; nil if the instance was not cancelled. `age`: how
    /// long ago a peer took the cancel.
    mutating func remove(
        _ slot: Slot, cancelled: RecordVersion?, age: TimeSpan = .zero, isLasting: Bool = false,
        in step: inout Step
    ) {
        let (old, app) = (registry[slot], registry.app(of: slot))
        let isLasting = isLasting || leases.isPermanent(slot)
        if leases[slot].exemption == nil { successors.noteDeparture(of: old.key, at: step.moment) }
        registry.indexIDs(of: slot, from: old.content, to: nil, at: step.wall)
        registry.remove(slot)
        reviews.noteChange(of: slot, in: app, at: step.now)
        step.journal.retiredBytes += old.byteCount
        leases.end(slot)
        forgetPorts(of: slot)
        _ = crashes.dropVerdict(on: slot)
        checks.forget(slot)
        cluster.forget(slot)
        own.noteRemoved(slot)
        if let cancelled {
            removals.addCancel(
                old.key, version: cancelled, age: age, isLasting: isLasting, at: step.now)
        }
        reviewCopies(of: old, in: app, in: &step)
        if registry.apps[Int(app)].states.total == 0, !old.key.isOfMachine {
            emptiedApps.insert(old.key.app, at: step.now)
        }
        publish(app, version: cancelled, in: &step)
        watches.prune(app, &registry)
        if old.key.isOfMachine {
            let news = Health(writeOf: cancelled ?? old.version, at: [])
            applyMachineRecord(old.key, old.content, news: news, in: &step)
        }
    }

    /// Lets all know that an app has changed. `version`: that of the write that changed it; nil if
    /// no write did.
    mutating func publish(_ app: AppIndex, version: RecordVersion?, in step: inout Step) {
        watches.publish(app, version: version, &registry, at: step.now)
        if registry.traffic.rules.hasDrains {
            for slot in legacy.outdatedDrains(in: app, registry, cluster.gaps) {
                commit(.reissue(for: .exchange), to: slot, in: &step)
            }
        }
        if hasHealthWork { reissueCritical(in: app, in: &step) }
        noteTrafficChange(of: app, at: step.now)
        noteChange(of: app)
    }

    /// Reviews pass unlisted instances by, so one gets its exclusion before it is listed again.
    private mutating func updateExclusion(ofUnlisted slot: Slot, in step: inout Step) {
        let held = registry[slot]
        let rule = registry.exclusion(of: held.key, held.content, in: registry.app(of: slot))
        if rule != held.exclusion { commit(.exclusion(rule), to: slot, in: &step) }
    }

    /// The members of the cluster are the instances of one app.
    mutating func noteChange(of app: AppIndex) {
        if registry.apps[Int(app)].key == watches.nodesAppKey { cluster.noteMembersChanged() }
    }

    /// Gives an instance another version, and replicates it as if a client had written it.
    mutating func restamp(_ slot: Slot, to version: RecordVersion, in step: inout Step) {
        var amendment = registry.amendments[slot]
        amendment?.registerVersion = version
        let orders = registry.orderLog(of: slot).versions.restamped { min($0, version) }
        registry.setAmendment(amendment, of: slot)
        registry.setOrderVersions(orders, of: slot)
        commit(.version(version), to: slot, in: &step)
        cluster.replicate([registry[slot].key], at: step.now)
    }

    mutating func redate(_ redating: Redating, in step: inout Step) {
        let (limit, now) = (redating.limit, step.now)
        watches.clamp(&registry, to: step.wall)
        removals.restamp(redating.corrected, records: redating.corrected(record:))
        cluster.replicate(registry.traffic.rules.restamp(after: limit, redating.corrected), at: now)
        reviews.addAll()
        for slot in registry.allSlots
        where registry[slot].version > limit || registry[slot].servingSince > limit.time {
            var amendment = registry.amendments[slot]
            var orders: OrderVersions? = registry.orderLog(of: slot).versions
            redating.correct(&amendment, &orders, of: registry[slot].version)
            registry.setAmendment(amendment, of: slot)
            registry.setOrderVersions(orders, of: slot)
            commit(.redated(redating), to: slot, in: &step)
            cluster.replicate([registry[slot].key], at: now)
        }
    }
}

extension Step {
    /// Warns of what a client has probably not meant.
    mutating func logSlips(of instance: Instance) {
        let key = instance.key
        func look(at text: ArraySlice<UInt8>, _ field: String) {
            if text.isPadded { log(.padded(key, field: field), about: key.app, cause: field) }
        }
        look(at: key.packed[key.env.range], "env")
        look(at: key.packed[key.appid.range], "appid")
        look(at: key.packed[key.zone.range], "zone")
        look(at: key.packed[key.hostname.range], "hostname")
        look(at: instance.content.programVersion, "version")
        look(at: instance.content.value(for: InstanceContent.versionKey) ?? [], "version")
        guard let weight = instance.shown.invalidWeight else { return }
        log(.invalidWeight(key, weight), throttledAs: "weight")
    }
}
