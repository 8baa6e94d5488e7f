/// What each kind of change makes of an instance. `commit` puts the result into effect.
extension Node {
    /// A change of an instance that stays. A new condition is one more case.
    enum Change {
        /// A newer version from its client, here or at a peer.
        case write(Record, Record.State, InstanceSpec, servingSince: WallTime)
        case drain(isOn: Bool)
        case crash(Health?)
        /// `news`: what has changed the state; nil if nothing has, or another node records that.
        case check(Health?, isPastRemoveAfter: Bool, news: Health?)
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
        /// bilibili nodes are to take the instance anew; see `BilibiliPeers`.
        case reissue(for: BilibiliPeers.Cause)

        var isOfReview: Bool {
            switch self {
            case .exclusion, .weight: true
            default: false
            }
        }

        var mayListAgain: Bool {
            switch self {
            case .check(_, isPastRemoveAfter: false, _), .supersession(isOn: false): true
            default: false
            }
        }

        /// The write that the change brings, if it is one.
        var record: Record? { if case .write(let record, _, _, _) = self { record } else { nil } }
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
                old.isCritical
                && BilibiliPeers.projectsOut(
                    draft, at: slot, registry, hasPeer: cluster.hasBilibiliPeer)
        case .drain(let isOn):
            draft.conditions.isDrained = isOn
            bilibili.reissue(
                &draft, for: .action, at: slot, registry, hasPeer: cluster.hasBilibiliPeer)
        case .crash(let health): (draft.conditions.crash, draft.projection.isOut) = (health, false)
        case .check(let health, let isPastRemoveAfter, _):
            draft.conditions.check = health
            draft.conditions.isPastRemoveAfter = isPastRemoveAfter
            draft.projection.isOut = false
        case .machine(let machine, _): draft.conditions.machine = machine
        case .supersession(let isOn): draft.conditions.isSuperseded = isOn
        case .liveness: break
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
