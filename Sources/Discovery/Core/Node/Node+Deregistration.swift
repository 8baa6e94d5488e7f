/// A deregistration: it gets a version, leaves a tombstone, and is passed on.
extension Node {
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
        deregisterForClient(stored, age: age, in: &step)
        for name in keys { follow(tombstone: name, in: &step) }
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

    mutating func deregisterForClient(_ slot: Slot, age: TimeSpan, in step: inout Step) {
        let old = registry[slot]
        let version = step.nextVersion(after: old.version, age: age)
        remove(slot, cancelled: version, in: &step)
        step.log(.removed(old.key))
        step.record(.cancelled, old.key, version: version, origin: own.origin)
    }
}
