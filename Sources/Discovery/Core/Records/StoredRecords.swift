/// Makes the records that a store holds. The store, backups and peers all get theirs from here, so
/// no field can be missing in one of them.
///
/// A value shares the arrays of the node's parts, without the registry's indices and views.
struct StoredRecords: Sendable {
    let slots: [Registry.Entry]
    let origins: Origins
    let amendments: [Slot: Amendment]
    let overrides: Overrides
    let rules: RuleTable
    let heartbeats: Heartbeats
    let checks: CheckTable
    let openPorts: OpenPorts
    let crashReports: CrashReports
    let removals: Removals

    @inline(__always)
    init(
        _ registry: borrowing Registry, _ heartbeats: Heartbeats, _ checks: CheckTable,
        _ openPorts: OpenPorts, _ crashReports: CrashReports, _ removals: Removals,
        _ overrides: Overrides
    ) {
        (slots, origins, rules) = (registry.slots, registry.origins, registry.traffic.rules)
        (amendments, self.overrides) = (registry.amendments, overrides)
        (self.heartbeats, self.checks) = (heartbeats, checks)
        (self.openPorts, self.crashReports, self.removals) = (openPorts, crashReports, removals)
    }

    /// `hasOtherUp`: whether another instance of the app takes traffic; only peers need to know.
    func record(of instance: Instance, at slot: Slot, hasOtherUp: Bool = false, _ now: Instant)
        -> Record
    {
        var state = Record.State(projecting: instance, hasOtherUp: hasOtherUp)
        checks.entry(of: slot)?.complete(&state, at: now)
        state.amendment = amendments.isEmpty ? nil : amendments[slot]
        state.actionVersions = overrides.versions(of: instance, at: slot)
        state.openPort = openPorts[slot]
        state.heartbeatAges = heartbeats.checkAges(of: slot, at: now)
        // A node that adds the instance from this record would show the crash without a probe.
        if crashReports.crash(of: slot)?.isShown != false {
            state.crash = crashReports.report(on: instance, at: slot, now: now)
        }
        var record = Record(
            key: instance.key, version: instance.version, kind: .instance(state),
            origin: origins[instance.origin], age: heartbeats.age(of: slot, at: now))
        record.isAgeEstimated = heartbeats.isPresumed(slot)
        return record
    }

    /// The record of a key that has no instance: a rule, or the tombstone of a removal.
    func recordWithoutInstance(of key: InstanceKey, at now: Instant) -> Record? {
        if key.isRule { return rules[key]?.record(at: now) }
        return removals.cancel(of: key, at: now) ?? removals.storedEviction(of: key, at: now)
    }

    /// The keys for `recordWithoutInstance`. A key that was evicted and deregistered comes twice.
    var keysWithoutInstance: [InstanceKey] {
        rules.all.map(\.record.key) + removals.cancelledKeys + removals.evictedKeys
    }
}
