/// Removes the services that a deregistration by ID means, and those that have moved.
extension Node {
    mutating func search(for query: IDQuery) -> ServiceIDSearch {
        ServiceIDSearch(query, in: settings.zone, protocolRules.ids, registry)
    }

    /// The deregistration by ID that means an instance which is not here.
    mutating func cancelByID(of key: InstanceKey, _ content: InstanceContent, at now: Instant)
        -> Record?
    {
        guard removals.cancelCount > 0 else { return nil }
        return IDTombstone.latest(for: key, content) { [removals] in
            removals.cancel(of: $0, at: now)
        }
    }

    /// Called with the deregistration of a key that is not here. If that is an `IDTombstone`,
    /// deregisters the services that it means.
    mutating func applyCancelByID(_ key: InstanceKey, in step: inout Step) {
        guard let query = IDTombstone.query(of: key) else { return }
        let slots = search(for: query).allServices(isLocal: false) { _ in true }
        for key in slots.map({ registry[$0].key }) {
            guard let held = registry.instance(key),
                var cancel = cancelByID(of: key, held.content, at: step.now)
            else { continue }
            cancel.key = key
            if case .taken = merge(cancel, in: &step) {
                cluster.replicate([key], as: .withdrawal, at: step.now)
            }
        }
    }

    /// Turns a deregistration by ID that came after the record's registration into a deregistration
    /// of its key.
    mutating func takeCancelByID(of record: Record, _ spec: InstanceSpec, at now: Instant) {
        guard let cancel = cancelByID(of: record.key, spec.content, at: now),
            cancel.version >= record.registerVersion
        else { return }
        removals.addCancel(
            record.key, version: cancel.version, age: cancel.age,
            isLasting: spec.declared.lifetime == .permanent, at: now)
        cluster.replicate([record.key], at: now)
    }

    /// Called when checks have turned critical. A registration could not tell yet that the service
    /// had gone from its old address, or from its old zone; now that shows.
    mutating func removeIfSucceeded(_ slot: Slot, in step: inout Step) {
        guard let entry = checks.entries.entry(of: slot), entry.hasFailed,
            !cluster.hasUnreachablePeer,
            let new = successor(of: slot, inAnyZone: entry.hasTTL)
        else { return }
        let age = step.wall - registry[new].registered
        guard age < entry.detectionTime, !entry.wasHeard(within: age, leases.heartbeats, step.now)
        else { return }
        handOverActions(from: slot, to: new, in: &step)
        checks.removeForGood(slot, because: "its machine has registered the ID anew", in: &step)
        carryOutCheckActions(in: &step)
    }

    /// The latest other service of the app that the same machine has registered with the ID.
    mutating func successor(of slot: Slot, inAnyZone: Bool) -> Slot? {
        let old = registry[slot]
        guard let ids = ExternalIDs(old.content), let id = ids.ids.first, let machine = ids.machine
        else { return nil }
        var query = IDQuery(
            env: old.key.packed.copy(old.key.env), id: Array(id), machine: Array(machine),
            purpose: .other)
        query.zone = old.key.packed.copy(old.key.zone)
        let all = search(for: query).registered(!inAnyZone) { $0 == old.key.app }
        return registry.slots.newest(of: all).first.flatMap { $0 == slot ? nil : $0 }
    }

    /// Called for each registration, also a peer's, because the two signs of a move may arrive at
    /// different nodes.
    mutating func removeMovedServices(shownBy slot: Slot, in step: inout Step) {
        let all = protocolRules.moves.moved(shownBy: slot, protocolRules.ids, registry) {
            // Under ACLs, any team could name another team's host and port.
            !settings.isolatesApps || hasRegisteredFromItsAddress($0)
        }
        for moved in all where checks.entries.entry(of: moved)?.hasShortTTL != true {
            step.log(.removed(registry[moved].key))
            deregister(moved, because: "it has moved, and another app has its address", in: &step)
        }
    }

    private func hasRegisteredFromItsAddress(_ slot: Slot) -> Bool {
        let url = registry[slot].content.addresses.first.flatMap(URLParts.init)
        return url.map { checks.source(of: slot).isAt($0.host) } ?? false
    }
}
