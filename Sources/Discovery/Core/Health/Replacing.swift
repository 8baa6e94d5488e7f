/// Finds the silent instances that newer ones have replaced, so that nothing protects them.
///
/// The renewal of a newcomer decides. It shows that the newcomer is alive and reaches the cluster,
/// and one comes while the old instance is overdue, before its lease ends.
extension Node {
    /// A deploy may start an instance this long before its predecessor's last renewal.
    private var overlap: Int64 { settings.lease / 3 }
    /// Further addresses of an instance are not compared.
    private static let comparedAddressesMax = 4

    mutating func noteVacancy(of slot: UInt32, at now: Int64) {
        let instance = registry.instance(at: slot)
        if instance.key.isOfNode { return }
        let entry = Vacancies.Entry(slot: slot, renewed: leases[slot].renewed)
        for place in [place(of: instance.key)] + addressPlaces(of: instance) {
            vacancies.add(entry, at: place, now: now)
        }
    }

    /// Called when an instance stops serving, unless it has an exemption already.
    mutating func noteDeparture(of slot: UInt32, at now: Moment) {
        if leases[slot].exemption != nil { return }
        vacancies.addDeparture(from: place(of: registry.instance(at: slot).key), at: now)
    }

    mutating func sweepVacancies(at now: Moment) {
        guard let due = vacancies.nextSweep, due <= now.monotonic else { return }
        let oldest = now.wall.subtractingSaturated(settings.lease + overlap)
        vacancies.sweep(leases, departedBefore: oldest, at: now.monotonic)
    }

    /// Called when the instance has renewed, while there are vacancies.
    mutating func fillVacancies(with slot: UInt32, at now: Moment) {
        // A renewal that has waited at another node, or for the end of a stop, shows no life.
        guard leases[slot].claim != .nothing, !leases.isOverdue(slot),
            leases.silence(of: slot, at: now.monotonic) < overlap
        else { return }
        let age = now.wall.subtractingSaturated(registry.instance(at: slot).upSince)
        if age > 3 * settings.lease { return leases.setClaim(.nothing, of: slot) }
        takeAddresses(for: slot)
        if leases[slot].claim == .addressOrPlace { takePlace(for: slot, age: age, at: now) }
    }

    /// An address that several silent instances share may be a gateway's, and says nothing of them,
    /// unless the newcomer is the same to consumers.
    private mutating func takeAddresses(for slot: UInt32) {
        let new = registry.instance(at: slot)
        for address in addressPlaces(of: new) {
            while let old = vacancies.first(at: address, in: leases),
                new.upSince > registry.slots[Int(old)].renewed
            {
                let silent = registry.instance(at: old)
                let isSibling = place(of: silent.key) == place(of: new.key)
                let isTwin = isSibling && silent.content.hasSameAddresses(as: new.content)
                if !isTwin, vacancies.isShared(address, in: leases) { break }
                supersede(old, by: new)
                if isSibling { leases.setClaim(.address, of: slot) }
            }
        }
    }

    /// The likely predecessor fell silent around the newcomer's start. One that was overdue by then
    /// may be behind a partition, so it waits until no other has ended for two leases.
    private mutating func takePlace(for slot: UInt32, age: Int64, at now: Moment) {
        let new = registry.instance(at: slot)
        let home = place(of: new.key)
        let recently = now.monotonic.subtractingSaturated(
            age.addingSaturated(settings.overdueAfter))
        var old = vacancies.first(at: home, after: recently, in: leases)
        if old == nil, age >= 2 * settings.lease { old = vacancies.first(at: home, in: leases) }
        guard let old, new.ownStatus == .up, isSuccessor(new, of: old) else { return }
        leases.setClaim(.address, of: slot)
        let since = registry.slots[Int(old)].renewed.subtractingSaturated(overlap)
        if !vacancies.takeDeparture(from: home, since: since) { supersede(old, by: new) }
    }

    /// Instances that started within a lease of each other are one generation: an overlap between
    /// them is no deploy.
    private func isSuccessor(_ new: Instance, of old: UInt32) -> Bool {
        let delay = new.upSince.subtractingSaturated(registry.slots[Int(old)].renewed)
        let lead = new.upSince.subtractingSaturated(registry.instance(at: old).upSince)
        return delay > 0 || (delay > -overlap && lead > settings.lease)
    }

    private mutating func supersede(_ old: UInt32, by new: Instance) {
        leases.setExemption(.replaced, of: old)
        effects.append(.note(.superseded(registry.instance(at: old).key, by: new.key)))
    }

    /// The hash of env, app and zone.
    private func place(of key: InstanceKey) -> UInt64 {
        let packed = key.packed.span
        return registry.hash.wide(packed.extracting(..<PackedKey.end(of: 3, in: packed)))
    }

    /// Private networks of different zones may use the same addresses.
    private func addressPlaces(of instance: Instance) -> [UInt64] {
        let key = instance.key
        let zone = registry.hash.wide(key.packed.span.extracting(key.zone.range))
        return instance.content.addresses.prefix(Self.comparedAddressesMax).map {
            ByteHash.join(zone, registry.hash.wide($0.span))
        }
    }
}
