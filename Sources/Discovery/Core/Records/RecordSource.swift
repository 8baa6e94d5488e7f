/// Makes records of what a node holds, for peers, the store and backups.
///
/// It shares the arrays of the node's parts. So it must be gone before one of them changes, or that
/// part is copied.
struct RecordSource {
    let registry: Registry
    let leases: Leases
    let verdicts: Verdicts
    let checks: CheckTable
    let openPorts: OpenPorts
    let removals: Removals

    /// Nil if the node knows nothing of the key, or only of an eviction.
    func record(of key: InstanceKey, at now: Instant) -> Record? {
        if key.isRule { return registry.traffic.rules[key]?.record(at: now) }
        if key.isHealth {
            return registry.find(key.instance).flatMap {
                verdicts.record(on: registry[$0], at: $0, now: now)
            }
        }
        return registry.find(key).map { record(at: $0, now) } ?? removals.cancel(of: key, at: now)
    }

    func record(at slot: Slot, _ now: Instant) -> Record {
        let instance = registry[slot]
        var state = Record.State(
            instance, checks.entry(of: slot),
            registry.amendments.isEmpty ? nil : registry.amendments[slot],
            registry.orderVersions.isEmpty ? nil : registry.orderVersions[slot],
            hasOtherUp: instance.isWithdrawn && registry.upCount(beside: slot) > 0, at: now)
        state.openPort = openPorts[slot]
        state.heartbeatAges = leases.heartbeats.checkAges(of: slot, at: now)
        if instance.evacuation != nil || registry.traffic.rules.drain(of: instance.key) != nil {
            state.listeningFor = now - leases.heartbeats.listeningSince
        }
        if state.drainedContent != nil {
            let keys = [instance.evacuation, instance.isDrained ? instance.key.drain : nil]
            let rules = keys.compactMap { $0.flatMap { registry.traffic.rules[$0] } }
            state.withdrawnFor = rules.map { now - $0.begin.instant }.min()
        }
        return Record(
            key: instance.key, version: instance.version, kind: .instance(state),
            origin: registry.origins[instance.origin],
            silence: leases.heartbeats.age(of: slot, at: now))
    }

    /// What the store holds of the key when it has caught up.
    func storedRecord(of key: InstanceKey, at now: Instant) -> Record? {
        record(of: key, at: now) ?? removals.storedEviction(of: key, at: now)
    }

    /// The keys of the instances with evidence against them.
    var failingKeys: [InstanceKey] {
        checks.entries.compactMap { $0?.latestState ?? .passing == .passing ? nil : $0?.key }
    }

    /// The instances with an open port that this node is to tell a new peer of: those whose
    /// heartbeats come here, or nowhere.
    var openPortKeys: [InstanceKey] {
        openPorts.slots.filter { leases.heartbeats[$0].isHere || leases.isOverdue($0) }
            .map { registry[$0].key }
    }

    var verdictKeys: [InstanceKey] { verdicts.slots.map { registry[$0].key.health } }

    /// The instances whose TTL checks pass by their last heartbeat.
    func slotsWithinTTL(at now: Instant) -> [Slot] {
        checks.entries.compactMap {
            $0?.isWithinTTL(leases.heartbeats, at: now) == true ? $0?.slot : nil
        }
    }
}

extension Record.State {
    /// `hasOtherUp`: whether another instance of the app takes traffic; matters only if withdrawn.
    init(
        _ instance: Instance, _ checked: CheckedInstance?, _ amendment: Amendment?,
        _ versions: OrderVersions?, hasOtherUp: Bool = false, at now: Instant
    ) {
        self.init(projecting: instance, hasOtherUp: hasOtherUp)
        checked?.complete(&self, at: now)
        (self.amendment, orderVersions) = (amendment, versions ?? OrderVersions())
        if versions != nil { orderVersions?.isClientWaiting = instance.orders.isClientWaiting }
    }
}
