/// Tells `Readiness` what heartbeats and new records show of the instances that the node lacks.
extension Node {
    /// Called when a client renews an instance that is not here. An instance that was deregistered
    /// or evicted here is no sign of an empty start: the node knows what became of it.
    mutating func noteUnknown(_ key: Span<UInt8>, at now: Instant) {
        guard watches.readiness.takesSigns, settings.takesHeartbeatsForSigns else { return }
        let key = InstanceKey(packed: key.copied)
        if !removals.holds(key, at: now) { watches.readiness.noteIncomplete(key.app) }
    }

    /// Whether a new instance registers into a list that is withheld. A heartbeat by ID names no
    /// app, so only this registration shows which app is incomplete.
    mutating func isReturning(_ key: InstanceKey, _ content: InstanceContent, at now: Instant)
        -> Bool
    {
        guard watches.readiness.takesSigns else { return false }
        let env = key.packed.copy(key.env)
        for id in ExternalIDs(content)?.ids ?? [] {
            let subject = registry.externalIDs.subject(env: env.span, id: id.span)
            watches.readiness.noteRegistration(withID: subject, in: key.app)
        }
        // A refusal says nothing about the instance, and its record would be a sign at the peers.
        return !watches.readiness.isShutOut
            && !watches.readiness.mayServe(.app(key.app), at: now)
    }

    /// Called for each new instance. A returning instance has no warm-up, and its record says so.
    /// That makes the record a sign at the peers, and here after another restart.
    mutating func noteArrival(of key: InstanceKey, _ state: Record.State, in step: borrowing Step) {
        guard watches.readiness.takesSigns, !key.isOfNode else { return }
        let hasReturned = state.servingSince == .epoch
        // During startup protection, every new instance counts as returning.
        if hasReturned, settings.startupProtection == .zero,
            step.wall - state.upSince < TimeSpan.minute
        {
            watches.readiness.noteIncomplete(key.app)
        }
        watches.readiness.noteArrival(of: key, upSince: hasReturned ? nil : state.upSince)
    }
}
