/// Takes in instances that Go nodes give back with a `DrainMark`.
extension Node {
    mutating func beginMarkingDrains(at now: Moment) {
        if exchange(&registry.drains.isMarking, with: true) { return }
        for key in registry.drains.keys { showDrain(of: key.instance, at: now) }
    }

    mutating func merge(
        _ record: Record, _ state: Record.State, drained mark: DrainMark, at now: Moment
    ) -> Merged {
        beginMarkingDrains(at: now)
        var (record, state) = (record, state)
        state.content = state.content.removing(DrainMark.key)
        // A `set` at the Go node makes another version. Its status is the client's only if that is
        // all that it can have changed.
        let isSet =
            record.version.subtractingSaturated(mark.version).magnitude >= Node.retellingsMax
        let isStatusSet = isSet && held(record.key)?.content == state.content
        let isDrainsStatus = state.status == .waiting && !isStatusSet
        if isDrainsStatus { state.status = .up }
        record.kind = .instance(state)
        let merged = merge(record, at: now)
        guard let slot = registry.find(record.key.packed.span),
            registry.instance(at: slot).version == record.version
        else { return merged }
        if isDrainsStatus { restoreDrain(of: record.key, from: mark, at: now) }
        let held = registry.instance(at: slot)
        if held.version == record.version, held.shown.drainMark != mark {
            overrule(slot, isDrained: held.isDrained, at: now)
            registry.dropViews(registry.slots[Int(slot)].app)
        }
        return merged
    }

    /// The drain begins a nanosecond early, so the operator's own record wins if it still exists.
    private mutating func restoreDrain(of key: InstanceKey, from mark: DrainMark, at now: Moment) {
        let age = max(0, now.wall.subtractingSaturated(mark.begin))
        guard !registry.drains.holds(key.drain), !key.isOfNode, age < mark.length,
            mark.length <= Drain.lengthMax, !isTooFarAhead(mark.begin, now)
        else { return }
        let drain = Drain(
            length: mark.length, remembered: min(mark.length + Drain.grace, Drain.lengthMax),
            reason: Array("restored from a Go node".utf8), author: [])
        let record = Record(
            key: key.drain, version: mark.begin - 1, kind: .drained(drain), origin: selfOrigin,
            silence: age)
        _ = mergeDrain(record, drain, at: now)
    }
}
