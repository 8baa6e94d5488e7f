/// Gives instances other versions, where a clock has made a wrong version.
extension Node {
    /// Replicates the instance as if a client had written it.
    mutating func restamp(_ slot: Slot, to version: RecordVersion, in step: inout Step) {
        var amendment = registry.amendments[slot]
        amendment?.registerVersion = version
        registry.setAmendment(amendment, of: slot)
        protocolRules.overrides.restamp(slot, atMost: version) { $0 }
        commit(.version(version), to: slot, in: &step)
        cluster.replicate([registry[slot].key], at: step.now)
    }

    mutating func redate(_ redating: Redating, in step: inout Step) {
        let (limit, now) = (redating.limit, step.now)
        watches.clamp(&registry, to: step.wall)
        removals.restamp(redating.corrected, records: redating.corrected(record:))
        cluster.replicate(registry.traffic.rules.restamp(after: limit, redating.corrected), at: now)
        reviews.addAll()
        for slot in registry.allSlots
        where registry[slot].version > limit || registry[slot].servingSince > limit.time {
            let latest = redating.corrected(registry[slot].version)
            let amendment = redating.corrected(registry.amendments[slot], atMost: latest)
            registry.setAmendment(amendment, of: slot)
            protocolRules.overrides.restamp(slot, atMost: latest, redating.corrected)
            commit(.redated(redating), to: slot, in: &step)
            cluster.replicate([registry[slot].key], at: now)
        }
    }
}
