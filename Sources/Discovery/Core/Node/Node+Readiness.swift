/// Finds the `IncompleteApps` of a refilling node.
extension Node {
    var findsShortApps: Bool { watches.readiness.isRefilling && settings.withholdsShortApps }

    /// Called when a client renews an instance that is not here. An instance that was deregistered
    /// or evicted here is not unknown.
    mutating func noteUnknown(_ key: Span<UInt8>, at now: Instant) {
        guard findsShortApps, case let key = InstanceKey(packed: key.copied), !key.isOfNode,
            !removals.holds(key, at: now)
        else { return }
        watches.readiness.incompleteApps.noteHeartbeat(of: key.app)
    }

    /// Called for an instance that was alive when the node stopped, and that the store leaves out.
    mutating func noteLeftOut(_ key: InstanceKey) {
        let app = registry.findApp(key.app.packed.span).map { registry.apps[Int($0)] }
        guard findsShortApps, !key.isOfNode, app?.instanceCount ?? 0 == 0 else { return }
        watches.readiness.incompleteApps.noteLeftOut(of: key.app)
    }

    /// Whether a new instance is likely an old process that registers again.
    mutating func isReturning(_ key: InstanceKey, _ content: InstanceContent) -> Bool {
        guard watches.readiness.isRefilling else { return false }
        let env = key.packed.copy(key.env)
        for id in ExternalIDs(content)?.ids ?? [] {
            let subject = protocolRules.ids.subject(env: env.span, id: id.span)
            watches.readiness.incompleteApps.noteRegistration(ofID: subject, in: key.app)
        }
        return watches.readiness.isProtected
            || watches.readiness.incompleteApps.hasHeard(of: key.app)
    }

    /// Called for each new instance. A returning instance has no warm-up, and its record says so.
    /// The record thus tells the peers of its heartbeat, and this node after another restart.
    mutating func noteArrival(of key: InstanceKey, _ state: Record.State, in step: borrowing Step) {
        guard findsShortApps, !key.isOfNode else { return }
        watches.readiness.incompleteApps.noteInstance(of: key.app)
        // During startup protection, every new instance counts as returning.
        if state.servingSince == .epoch, settings.startupProtection == .zero,
            (step.wall - state.upSince).magnitude < Readiness.refillTime
        {
            watches.readiness.incompleteApps.noteHeartbeat(of: key.app)
        }
    }
}
