/// The state of the rules that only clients of Consul and Eureka, and mirrors, set off. Every part
/// is empty in a cluster without them.
struct ProtocolRules {
    /// Other instances that may have to change after a change.
    enum Dependents {
        /// A machine record has come, changed or gone, and has had these contents.
        case services(ofRecord: InstanceKey, [InstanceContent], news: Health?)
        /// An instance that may have a mirrored copy has come, changed or gone, in these forms.
        case copies(of: [Instance], AppIndex)
    }

    var ids: ServiceIDIndex
    var machines: Machines
    var moves: MovedServices
    var overrides = Overrides()
    var copies: MirroredCopies

    init(settings: NodeSettings, hashSeed: UInt64) {
        ids = ServiceIDIndex(hashSeed: hashSeed)
        machines = Machines(hashSeed: hashSeed)
        moves = MovedServices(hashSeed: hashSeed)
        copies = MirroredCopies(addressesOverlap: settings.addressesOverlap)
    }

    var byteCount: Int { ids.byteCount + machines.byteCount + moves.byteCount }

    /// Called when the registry has stored a write or a removal. `old` is nil for a new instance,
    /// and `state` for one that has gone.
    mutating func noteWrite(
        at slot: Slot, in app: AppIndex, from old: Instance?, to state: Record.State?,
        _ registry: Registry, at wall: WallTime
    ) {
        let new = state == nil ? nil : registry[slot]
        overrides.set(state?.actionVersions, of: slot)
        copies.update(slot, in: app, from: old, to: new, registry)
        let (before, after) = (old?.content, new?.content)
        guard let key = (old ?? new)?.key,
            before?.hasReservedKey == true || after?.hasReservedKey == true
        else { return }
        ids.update(slot, key, from: before, to: after, at: wall)
        machines.update(slot, key, from: before, to: after)
        moves.update(slot, key, from: before, to: after)
    }

    /// Adds what follows from the other instances. `slot`: nil for an instance that is not stored
    /// yet.
    @inline(__always)
    func derive(
        _ conditions: inout Conditions, of key: InstanceKey, _ content: InstanceContent,
        at slot: Slot?, _ registry: Registry
    ) {
        conditions.machine = machines.records(for: key, content, registry)
        if let slot, !copies.isEmpty {
            conditions.isSuperseded = copies.isSuperseded(slot, registry)
        }
    }
}
