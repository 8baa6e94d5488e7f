/// Each app's newest registrations that have not yet been sent behind an operator action.
struct NewestInstances {
    /// Some 80 kB, which a thin link carries in seconds. No app can claim more for one action.
    static let countMax = 256

    /// The newest is last. Never walked.
    private var slots: [AppIndex: [Slot]] = [:]

    mutating func add(_ slot: Slot, of app: AppIndex) {
        slots[app, default: []].removeAll { $0 == slot }
        slots[app]?.append(slot)
        if slots[app]?.count ?? 0 > Self.countMax { slots[app]?.removeFirst() }
    }

    @discardableResult
    mutating func remove(of app: AppIndex, where isTaken: (Slot) -> Bool) -> [Slot] {
        guard !slots.isEmpty, var rest = slots.removeValue(forKey: app) else { return [] }
        let taken = rest.filter(isTaken)
        if !taken.isEmpty { rest.removeAll(where: Set(taken).contains) }
        if !rest.isEmpty { slots[app] = rest }
        return taken
    }
}

/// Sends the other zones an app's newest instances directly behind an operator action.
///
/// Actions overtake a backlog, so that a rollback waits for nothing. A zone that had a drain of the
/// old instances but lacked the new instances would send all requests to the few that are left. The
/// node also sends what other nodes have accepted, because it cannot see their outboxes.
extension Node {
    /// Called when a client has registered the instance, here or at a peer.
    mutating func noteRegistration(of slot: Slot, in step: borrowing Step) {
        guard cluster.hasOtherZone, !step.input.isCatchUp else { return }
        newest.add(slot, of: registry.app(of: slot))
    }

    /// Called when a client of this node has written the record, which may be an action.
    mutating func followAction(_ key: InstanceKey, at now: Instant) {
        guard registry.isAction(key), let app = registry.findApp(key.app.packed.span) else {
            return
        }
        // The review that gives the instances their exclusions comes later.
        let inTraffic = newest.remove(of: app) { [registry] slot in
            let held = registry[slot]
            return held.standing.isUp
                && registry.exclusion(of: held.key, held.content, in: app) == nil
        }
        for slot in inTraffic {
            let origin = registry.origins[registry[slot].origin]
            cluster.sendBehindAction(registry[slot].key, origin: origin, at: now)
        }
    }
}

extension Registry {
    /// Whether the record is an operator action that may take instances of one app out. The end of
    /// an action, a failure and a deregistration are none.
    func isAction(_ key: InstanceKey) -> Bool {
        guard key.isRule else {
            return instance(key).map { $0.ownStatus == .waiting && !$0.isCritical } ?? false
        }
        return traffic.rules[key]?.isOn == true
            && (key.isDrain || OperatorRule.Subject(key)?.app != nil)
    }
}
