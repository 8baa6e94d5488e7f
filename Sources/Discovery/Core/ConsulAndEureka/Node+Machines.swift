/// Gives the services of a machine the condition that its records say; see `MachineRecords`.
extension Node {
    /// A record has come, changed or gone, and has had these contents.
    mutating func applyMachineRecord(
        _ key: InstanceKey, _ contents: [InstanceContent], news: Health?, in step: inout Step
    ) {
        let env = key.packed.copy(key.env)
        let hosts = contents.flatMap { ExternalIDs($0)?.hosts ?? [] }
        for (index, host) in hosts.enumerated() where !hosts[..<index].contains(host) {
            for slot in protocolRules.machines.services(of: host, env: env) {
                let held = registry[slot]
                if let news {
                    let records = protocolRules.machines.records(
                        for: held.key, held.content, registry)
                    step.record(records, of: held, from: news)
                }
                refresh(slot, in: &step)
            }
        }
    }

    // MARK: The next machine at an address

    /// Remembers that a machine with records has lost a service, and of which app. Both facts are
    /// tombstones, which each node makes for itself, and stores and copies like any other.
    mutating func noteLoss(
        of service: Instance, under machine: MachineRecords, age: TimeSpan, in step: borrowing Step
    ) {
        let version = RecordVersion(at: step.wall - age)
        for record in machine.records where !record.describesMachine {
            for case let key? in [
                record.loss(of: record.key.app), record.loss(of: service.key.app),
            ] {
                removals.addCancel(key, version: version, age: age, isLasting: true, at: step.now)
            }
        }
    }

    /// The maintenances and checks that an earlier machine has left at the address of a new
    /// service. That machine has lost all its services since it wrote the record, and had none of
    /// this app.
    ///
    /// Only the node that takes the registration asks this. A node that copies records may hold
    /// only some of a machine's services.
    mutating func recordsLeftBehind(at registration: Registration, now: Instant) -> [InstanceKey] {
        let key = registration.key
        guard
            let machine = protocolRules.machines.records(for: key, registration.content, registry),
            !registry.holds(key), !removals.holds(key, at: now)
        else { return [] }
        let source = Source(registration.channel, at: own.origin)
        return machine.records.filter { record in
            func lastLoss(of app: AppKey) -> WallTime? {
                record.loss(of: app).flatMap { removals.cancelVersion(of: $0, at: now)?.time }
            }
            // Under ACLs, any team could name the address of another team's machine.
            guard !record.describesMachine, let host = ExternalIDs(record.content)?.machine,
                !settings.isolatesApps || source.isAt(host)
            else { return false }
            return lastLoss(of: record.key.app) ?? .min > record.registered
                && lastLoss(of: key.app) == nil
                && protocolRules.machines.services(under: record, registry).isEmpty
        }.map(\.key)
    }

    /// Removes the check of a machine whose address another machine has taken. That shows when the
    /// check times out, all living services of the machine have registered during the time-out, and
    /// one of them has waited for as long as the check needs to pass again. A failure keeps the
    /// check. So does an unreachable peer, which may get its heartbeats, up to the ceiling.
    mutating func removeIfLeftBehind(_ slot: Slot, since: WallTime, in step: inout Step) {
        guard let entry = checks.entries.entry(of: slot), entry.latestState != .critical,
            registry[slot].ownStatus == .up
        else { return }
        // A record that came with a wrong age can put the time-out before the check began.
        let timedOutAt = max(since, registry[slot].upSince)
        let living = ownServices(ofRecord: slot).filter { $0.conditions.health?.state != .critical }
        guard living.allSatisfy({ $0.registered > timedOutAt }) else { return }
        // A client that registers again and again does not begin its wait anew.
        let arrivals = living.map { $0.upSince > timedOutAt ? $0.upSince : $0.registered }
        guard let arrival = arrivals.min() else { return }
        let waited = step.wall - max(arrival, registry[slot].registered)
        if cluster.hasUnreachablePeer, waited < checks.ceiling { return }
        if entry.checks.allSatisfy({ waited >= $0.interval }) {
            checks.removeForGood(slot, because: "a newer machine has its address", in: &step)
        }
    }

    /// The services that the machine of a record has registered itself. Any team can name its
    /// address, and through a catalog the machine too, so under ACLs the source has to be the same.
    private func ownServices(ofRecord slot: Slot) -> [Instance] {
        let (record, source) = (registry[slot], checks.source(of: slot))
        let host = ExternalIDs(record.content)?.machine
        return protocolRules.machines.services(under: record, registry)
            .filter {
                !settings.isolatesApps || (source.isKnown && checks.source(of: $0) == source)
            }
            .map { registry[$0] }
            .filter { ExternalIDs($0.content)?.machine == host }
    }

    // MARK: Lookups

    /// The name of a node stands for the address of its machine. Once the node has gone, it finds
    /// only the instances that have it as their alias: any client can write one.
    mutating func findMachine(
        _ name: [UInt8], env: [UInt8], _ result: inout LookupResult,
        _ admits: (AppKey) -> Bool
    ) {
        let node = registry.slots(of: name, in: watches.nodesAppKey).first
        let address = node.flatMap { registry[$0].content.unpacked.addrs.first }
        let host = address.flatMap { URLParts($0)?.host } ?? name[...]
        let machines = protocolRules.machines
        result.machine = Array(host)
        let slots =
            machines.services(of: host, env: env) + machines.records(of: host, env: env)
            + machines.instances(withAlias: name[...], env: env)
        // Only its mirror writes a copy.
        for slot in Set(slots).sorted()
        where admits(registry[slot].key.app) && !registry[slot].key.isOfCopy {
            result.instances.append(registry[slot])
        }
    }
}

extension Instance {
    /// For a machine record: the key that says when its machine last lost a service of the app. The
    /// record's own app stands for any app. Stores hold this key, so it must never change.
    fileprivate func loss(of app: AppKey) -> InstanceKey? {
        // Consul's API takes all spellings for one service.
        let appid = app.packed.copy(app.appid).lowercased
        guard let host = ExternalIDs(content)?.machine,
            let app = AppKey(env: app.packed.copy(app.env), appid: appid)
        else { return nil }
        let zone = "discovery.left/".utf8 + key.packed.copy(key.zone)
        return InstanceKey(app, zone: zone, hostname: Array(host))
    }
}
