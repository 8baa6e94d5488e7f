/// What a node hands to its store.
extension Node {
    /// Nil until the node has started, because the start reads the store first.
    @inline(__always)
    mutating func saveDue(eventCount: Int) -> Instant? {
        guard store.isOn, cluster.hasStarted else { return nil }
        return store.nextDue(
            eventCount: eventCount, isStopping: watches.isStopping,
            isTransferring: watches.readiness.isCopying)
    }

    /// `areCopied`: the changed instances come from a peer that this node catches up with.
    mutating func queueChanges(areCopied: Bool = false, at now: Instant) {
        let count = registry.instanceCount
        store.append(
            changed: registry.takeChanges(), areCopied: areCopied, instanceCount: count, at: now)
        store.append(changed: removals.takeChanges(), instanceCount: count, at: now)
    }

    mutating func save(in step: inout Step) {
        queueChanges(at: step.now)
        guard saveDue(eventCount: step.journal.events.total) ?? .max <= step.now else { return }
        if let env = restoration.formerEnv, registry.census.placedCount(inEnv: env) == 0 {
            restoration.formerEnv = nil
        }
        var head = Transaction(time: cluster.machineTime(at: step.wall))
        head.label = Transaction.Label(
            cluster: settings.clusterName, env: restoration.formerEnv ?? settings.env,
            forgottenUntil: forgottenUntil(in: step))
        if !hasHistory(at: step.now) { head.label?.unconfirmedSince = head.time }
        head.label?.hasKnownPeer = restoration.hasKnownPeer
        head.isCaughtUp = restoration.isCaughtUp
        store.save(
            records, head: head, holdsAll: watches.readiness.holdsAll(at: step.now), in: &step)
    }

    var storage: Storage {
        mutating get { store.storage(lastUnstored: cluster.lastUnstoredWrite) }
    }

    /// A clock that was ahead must not leave a time in the future.
    mutating func forgottenUntil(in step: borrowing Step) -> RecordVersion {
        min(removals.forgottenUntil, step.version)
    }
}
