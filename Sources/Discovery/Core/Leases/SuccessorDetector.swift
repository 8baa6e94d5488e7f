/// Finds the overdue instances that newer ones have replaced, so that nothing protects them.
///
/// The renewal of a newcomer decides. It shows that the newcomer is alive and reaches the cluster,
/// and one comes while the old instance is overdue, before its lease ends.
struct SuccessorDetector {
    /// Further addresses of an instance are not compared.
    private static let comparedAddressesMax = 4

    private var vacancies = Vacancies()
    /// As in `NodeSettings`.
    var isolatesApps: Bool
    private let hash: ByteHash
    private let lease: TimeSpan
    private let overdueAfter: TimeSpan

    init(settings: NodeSettings, hashSeed: UInt64) {
        (hash, isolatesApps) = (ByteHash(seed: hashSeed), settings.isolatesApps)
        (lease, overdueAfter) = (settings.lease, settings.overdueAfter)
    }

    /// Whether no instance waits for a successor.
    var isIdle: Bool { vacancies.isEmpty }
    var nextDue: Instant? { vacancies.nextSweep }
    var byteCount: Int { vacancies.byteCount }

    /// A deploy may start an instance this long before its predecessor's last renewal.
    private var overlap: TimeSpan { lease / 3 }

    mutating func noteOverdue(
        _ instance: Instance, at slot: Slot, lastHeard: Instant, now: Instant
    ) {
        if instance.key.isOfNode { return }
        let entry = Vacancies.Entry(slot: slot, renewed: lastHeard)
        for place in [group(of: instance.key)] + addresses(of: instance) {
            vacancies.add(entry, at: place, now: now)
        }
    }

    /// Called when an instance without an exemption stops serving.
    mutating func noteDeparture(of key: InstanceKey, at now: Moment) {
        vacancies.addDeparture(from: group(of: key), at: now)
    }

    mutating func sweep(_ leases: Leases, at now: Moment) {
        guard let due = nextDue, due <= now.monotonic else { return }
        let oldest = now.wall - (lease + overlap)
        vacancies.sweep(leases, departedBefore: oldest, at: now.monotonic)
    }

    /// Called when the instance has renewed, unless `isIdle`. Exempts its predecessors.
    mutating func noteRenewal(
        of slot: Slot, _ registry: borrowing Registry, _ leases: inout Leases,
        hasUnreachablePeer: Bool,
        in step: inout Step
    ) {
        // A renewal that has waited at another node, or for the end of a pause, shows no life.
        guard leases[slot].claim != .nothing, !leases.isOverdue(slot),
            leases.heartbeats.age(of: slot, at: step.now) < overlap
        else { return }
        let age = step.wall - registry[slot].started
        if age > 3 * lease { return leases.setClaim(.nothing, of: slot) }
        takeAddresses(for: slot, registry, &leases, in: &step)
        if leases[slot].claim == .addressOrPlace {
            takePlace(
                for: slot, age: age, hasUnreachablePeer: hasUnreachablePeer, registry, &leases,
                in: &step)
        }
    }

    /// An address that several overdue instances share may be a gateway's, and says nothing of
    /// them, unless the newcomer is the same to consumers.
    private mutating func takeAddresses(
        for slot: Slot, _ registry: borrowing Registry, _ leases: inout Leases, in step: inout Step
    ) {
        let new = registry[slot]
        for address in addresses(of: new) {
            while let old = vacancies.first(at: address, in: leases),
                new.started > registry.slots[Int(old)].renewed
            {
                let overdue = registry[old]
                let isSibling = group(of: overdue.key) == group(of: new.key)
                let isTwin = isSibling && overdue.content.hasSameAddresses(as: new.content)
                if isolatesApps, !isSibling { break }
                if !isTwin, vacancies.isShared(address, in: leases) { break }
                leases.setUncounted(.replaced, of: old)
                step.log(.takenOver(overdue.key, by: new.key))
                if isSibling { leases.setClaim(.address, of: slot) }
            }
        }
    }

    /// The likely predecessor sent its last heartbeat around the newcomer's start. An instance that
    /// was overdue by then may be behind a partition, so it waits until no other has ended for two
    /// leases.
    private mutating func takePlace(
        for slot: Slot, age: TimeSpan, hasUnreachablePeer: Bool, _ registry: borrowing Registry,
        _ leases: inout Leases, in step: inout Step
    ) {
        let new = registry[slot]
        let home = group(of: new.key)
        let recently = step.now.subtractingSaturated(age.addingSaturated(overdueAfter))
        var old = vacancies.first(at: home, after: recently, in: leases)
        if old == nil, age >= 2 * lease { old = vacancies.first(at: home, in: leases) }
        guard let old, new.ownStatus == .up else { return }
        // A peer may still get its heartbeats. If not, that peer finds the successor.
        let mayLackHeartbeats =
            hasUnreachablePeer || leases.mayBeCatchingUp(with: old, at: step.now)
        if mayLackHeartbeats, !leases.heartbeats[old].isDirect { return }
        let (predecessor, renewed) = (registry[old], registry.slots[Int(old)].renewed)
        // Instances that started within a lease of each other are one generation: an overlap
        // between them is no deploy.
        let delay = new.started - renewed
        let lead = new.started - predecessor.started
        guard delay > .zero || (delay > -overlap && lead > lease) else { return }
        leases.setClaim(.address, of: slot)
        let since = renewed - overlap
        if vacancies.takeDeparture(from: home, since: since) { return }
        leases.setUncounted(.replaced, of: old)
        step.log(.takenOver(predecessor.key, by: new.key))
    }

    /// The hash of env, app and zone.
    private func group(of key: InstanceKey) -> UInt64 {
        let packed = key.packed.span
        return hash.wide(packed.extracting(..<PackedKey.end(of: 3, in: packed)))
    }

    /// Hashes with the zone, because private networks of different zones may use the same
    /// addresses.
    private func addresses(of instance: Instance) -> [UInt64] {
        let key = instance.key
        let zone = hash.wide(key.packed.span.extracting(key.zone.range))
        return instance.content.addresses.prefix(Self.comparedAddressesMax).map {
            ByteHash.join(zone, hash.wide($0.span))
        }
    }
}

extension Instance {
    /// An update to status 1 moves `upSince`, but starts no process.
    fileprivate var started: WallTime { min(upSince, registered) }
}
