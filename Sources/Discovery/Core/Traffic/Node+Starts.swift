/// Keeps `Instance.servingSince`, where a warm-up starts.
///
/// The start is the time of the first registration, unless that follows an empty start of the node.
/// A write that shows a new process moves the start forward. If the process starts or fails while
/// the instance is out of traffic, the start moves again when the instance is listed. Records carry
/// the start to the peers, where the later time wins.
extension Node {
    /// When the instance of a newer record began to serve. A record of another release does not
    /// say that, so each node derives the same time from it.
    mutating func servingSince(
        of old: Instance, after record: Record, _ state: Record.State, in step: borrowing Step
    ) -> WallTime {
        if let stated = statedStart(of: state, in: step) { return max(old.servingSince, stated) }
        let isRestart =
            (old.ownStatus == .waiting && state.status == .up)
            || (state.registered != old.registered
                && (old.isCritical || !old.content.isOfSameProcess(as: state.content)
                    || old.content.effectiveVersion != state.content.effectiveVersion))
        return isRestart
            ? max(old.servingSince, min(record.version.time, step.wall)) : old.servingSince
    }

    @inline(__always)
    func statedStart(of state: Record.State, in step: borrowing Step) -> WallTime? {
        state.servingSince.map { WarmUp.isAhead($0, of: step.wall) ? WarmUp.longAgo : $0 }
    }

    /// Called when this node's clock has been set back.
    mutating func forgetStartsAhead(in step: inout Step) {
        for slot in registry.allSlots
        where WarmUp.isAhead(registry[slot].servingSince, of: step.wall) {
            commit(.start(WarmUp.longAgo), to: slot, in: &step)
        }
        reviews.addAll()
    }

    /// A pass of a check makes no new version of its instance, so a record of any version may bring
    /// a later start. The latest start wins.
    @inline(__always)
    mutating func mergeStart(
        of key: InstanceKey, _ state: Record.State, at slot: Slot?, in step: inout Step
    ) {
        guard let slot, let held = registry.slots[Int(slot)].instance,
            let start = statedStart(of: state, in: step), start > held.servingSince, held.key == key
        else { return }
        commit(.start(start), to: slot, in: &step)
    }

    // MARK: Instances that have had no request yet

    /// Whether a new instance has been out of traffic ever since it started.
    func awaitsTraffic(_ draft: Instance.Draft) -> Bool {
        let (conditions, rules) = (draft.conditions, registry.traffic.rules)
        let beginnings = [
            conditions.isDrained ? rules.drain(of: draft.key)?.record.version : nil,
            conditions.exclusion.flatMap { rules[$0]?.rule.since },
            conditions.machine?.obstacle?.version,
        ]
        return beginnings.contains { $0.map { $0.time <= draft.servingSince } ?? false }
    }

    /// Called with the result of each change, once its liveness is known.
    @inline(__always)
    mutating func followStart(
        of draft: inout Instance.Draft, at slot: Slot, by change: Change, in step: borrowing Step
    ) {
        let old = registry[slot]
        let hasStarted =
            draft.servingSince > old.servingSince
            && (draft.registered != old.registered || old.ownStatus == .waiting)
        let fails =
            draft.conditions.liveness == .failing && draft.conditions.health?.state == .critical
        guard hasStarted || fails || draft.conditions.awaitsTraffic else { return }
        let isOut =
            Availability(draft.spec.status, draft.conditions, draft.spec.actions).status != .up
        guard exchange(&draft.conditions.awaitsTraffic, with: isOut), !isOut else { return }
        let time = min(time(of: change, to: slot) ?? step.wall, step.wall)
        draft.servingSince = max(draft.servingSince, time)
    }

    /// When a change that lists the instance was made, so that a node which learns of it late takes
    /// the same steps as the others. Nil if this node has made the change now.
    private mutating func time(of change: Change, to slot: Slot) -> WallTime? {
        var rule = registry[slot].exclusion
        switch change {
        case .write: return change.news?.since.time
        case .conditions(let new, let news):
            if new.crash != registry[slot].conditions.crash {
                let end = crashes.reports.latest(of: slot)?.health.since.time
                return end ?? registry.slots[Int(slot)].renewed
            }
            guard new.isDrained != registry[slot].isDrained else { return news?.since.time }
            rule = registry[slot].key.drain
        case .exclusion: break
        default: return nil
        }
        guard let rule, !registry.apps[Int(registry.app(of: slot))].exemptions.contains(rule),
            let entry = registry.traffic.rules[rule]
        else { return nil }
        return entry.record.version.time + (entry.isOn ? .zero : entry.rule.length)
    }
}

extension Instance {
    /// A client that registers again more often does so in the place of heartbeats.
    private static let restartGap = 5 * TimeSpan.minute

    /// True also for a process that keeps crashing soon after its start. A client that registers in
    /// the place of heartbeats looks the same, but only in its first minutes.
    func mayHaveRestarted(since old: Instance) -> Bool {
        registered > old.registered && registered - servingSince < Self.restartGap
    }

    /// Whether a client's registration is that of a new process which has taken this one's place.
    /// Such a registration says nothing new: a running process registers again only for an update.
    func isRestarted(by state: Record.State) -> Bool {
        if registered > upSince, state.registered - registered < Self.restartGap { return false }
        func own(_ content: InstanceContent) -> [InstanceContent.Entry] {
            content.unpacked.metadata.filter { !$0.key.starts(with: "discovery.".utf8) }
        }
        return content == state.content || own(content) == own(state.content)
    }
}
