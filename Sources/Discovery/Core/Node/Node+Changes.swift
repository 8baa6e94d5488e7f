/// What each kind of change makes of an instance. `commit` puts the result into effect.
extension Node {
    /// A change of an instance that stays.
    enum Change {
        /// A newer version from its client, here or at a peer.
        case write(Record, Record.State, InstanceSpec, servingSince: WallTime)
        /// `news`: the result that has changed the state of the checks; nil if none has, or another
        /// node records that.
        case conditions(Conditions, news: Health?)
        /// The key of the rule. A review publishes the exclusions and weights of an app together.
        case exclusion(InstanceKey?)
        case weight(ShapedWeight?)
        /// Another `Instance.servingSince`.
        case start(WallTime)
        /// The same write in another version.
        case version(RecordVersion)
        /// The same write, at the time when it was really made.
        case redated(Redating)
        /// bilibili nodes are to take the instance anew; see `BilibiliPeers`.
        case reissue(for: BilibiliPeers.Cause)

        var isOfReview: Bool {
            switch self {
            case .exclusion, .weight: true
            default: false
            }
        }

        func bearsOnHealth(of old: Instance) -> Bool {
            guard case .conditions(let new, let news) = self else { return false }
            let before = old.conditions
            return news != nil || (new.crash, new.check) != (before.crash, before.check)
                || new.isPastRemoveAfter != before.isPastRemoveAfter
        }

        /// The write that the change brings, if it is one.
        var record: Record? { if case .write(let record, _, _, _) = self { record } else { nil } }
    }

    /// What holds of an instance with this content, by its drain, its reports and the
    /// `ProtocolRules`. Exclusion and weight stay, because a review plans them for a whole app.
    mutating func conditions(of slot: Slot, with content: InstanceContent, at now: Instant)
        -> Conditions
    {
        let (held, entry) = (registry[slot], checks.entries.entry(of: slot))
        var conditions = held.conditions
        conditions.isDrained = registry.traffic.rules.isDrained(held.key)
        conditions.crash = crashes.reports.shown(of: slot)
        conditions.check = entry?.shownHealth
        conditions.isPastRemoveAfter = entry?.isPastRemoveAfter == true
        protocolRules.derive(&conditions, of: held.key, content, at: slot, registry)
        conditions.liveness = liveness(of: slot, conditions, at: now)
        return conditions
    }

    /// Called when something has changed that `conditions` reads. `commitConsequences` must follow.
    mutating func refresh(_ slot: Slot, news: Health? = nil, in step: inout Step) {
        let held = registry[slot]
        var new = conditions(of: slot, with: held.content, at: step.now)
        guard new != held.conditions || news != nil || hasOutdatedMark(held) else { return }
        // Reviews pass unlisted instances by, so one gets its exclusion before it is listed again.
        if held.isUnlisted, !new.isPastRemoveAfter, !new.isSuperseded,
            case let rule = registry.exclusion(
                of: held.key, held.content, in: registry.app(of: slot)),
            rule != held.exclusion
        {
            apply(.exclusion(rule), to: slot, in: &step)
            (new.exclusion, new.awaitsTraffic) = (rule, registry[slot].conditions.awaitsTraffic)
        }
        apply(.conditions(new, news: news), to: slot, in: &step)
    }

    /// A new drain of a drained instance changes the `DrainMark` that bilibili nodes get.
    private mutating func hasOutdatedMark(_ held: Instance) -> Bool {
        held.isOutByOperator && registry.traffic.rules.drain(of: held.key) != nil
            && !bilibili.isAnnotated(held, registry.traffic.rules)
    }

    mutating func instance(after change: Change, at slot: Slot, in step: borrowing Step) -> Instance
    {
        let (old, app) = (registry[slot], registry.app(of: slot))
        var draft = old.draft
        switch change {
        case .write(let record, let state, let spec, let servingSince):
            (draft.spec, draft.version) = (spec, record.version)
            draft.servingSince = max(old.servingSince, servingSince)
            (draft.registered, draft.upSince) = (state.registered, state.upSince)
            draft.origin = registry.internOrigin(record.origin)
            draft.conditions = conditions(of: slot, with: spec.content, at: step.now)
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
                old.isCritical
                && BilibiliPeers.projectsOut(
                    draft, at: slot, registry, hasPeer: cluster.hasBilibiliPeer)
        case .conditions(let new, _):
            draft.conditions = new
            if change.bearsOnHealth(of: old) { draft.projection.isOut = false }
            if new.isDrained != old.isDrained || hasOutdatedMark(old) {
                bilibili.reissue(
                    &draft, for: .action, at: slot, registry, hasPeer: cluster.hasBilibiliPeer)
            }
        case .weight(let weight): draft.conditions.weight = weight
        case .start(let time): draft.servingSince = time
        case .exclusion(let rule):
            draft.conditions.exclusion = rule
            if bilibili.marksDrains {
                bilibili.reissue(
                    &draft, for: .action, at: slot, registry, hasPeer: cluster.hasBilibiliPeer)
            }
        case .version(let version): draft.version = version
        case .redated(let redating):
            draft.version = redating.corrected(old.version)
            draft.registered = redating.corrected(old.registered)
            draft.upSince = redating.corrected(old.upSince)
            draft.servingSince = redating.corrected(old.servingSince)
        case .reissue(let cause):
            bilibili.reissue(
                &draft, for: cause, at: slot, registry, hasPeer: cluster.hasBilibiliPeer)
        }
        // No review has kept the weight of an unlisted instance up to date.
        if old.isUnlisted { draft.conditions.weight = provisionalWeight(of: draft, in: app, step) }
        draft.conditions.liveness = liveness(of: slot, draft.conditions, at: step.now)
        followStart(of: &draft, at: slot, by: change, in: step)
        bilibili.annotate(&draft, registry.traffic.rules)
        return Instance(draft)
    }
}
