/// Gives the services of a machine the condition that its records say; see `MachineRecords`.
extension Node {
    /// Called when a machine record has come, changed or gone, with each content that it has had.
    mutating func applyMachineRecord(
        _ key: InstanceKey, _ contents: InstanceContent..., in step: inout Step
    ) {
        let env = key.packed.copy(key.env)
        for host in contents.flatMap({ ExternalIDs($0)?.hosts ?? [] }) {
            for slot in registry.machines.services(of: host, env: env) {
                let held = registry[slot]
                let machine = registry.machine(of: held.key, held.content)
                if machine != held.conditions.machine {
                    commit(.machine(machine), to: slot, in: &step)
                }
            }
        }
    }

    /// Removes the silent check of a machine whose address another one has taken. That shows when
    /// all living services there have registered during the silence, and one has waited for as long
    /// as the check needs to be heard again.
    mutating func removeIfLeftBehind(_ slot: Slot, silentSince: WallTime, in step: inout Step) {
        guard let entry = checks.entries.entry(of: slot) else { return }
        let (record, env) = (registry[slot], entry.key.packed.copy(entry.key.env))
        let living = (ExternalIDs(record.content)?.hosts ?? [])
            .flatMap { registry.machines.services(of: $0, env: env) }.map { registry[$0] }
            .filter { service in
                service.conditions.health?.state != .critical
                    && service.conditions.machine?.records.contains { $0 === record } == true
            }
        guard living.allSatisfy({ $0.registered > silentSince }),
            let arrival = living.flatMap({ [$0.registered, $0.upSince] })
                .filter({ $0 > silentSince }).min(),
            entry.checks.allSatisfy({ step.wall - arrival >= $0.interval })
        else { return }
        checks.removeForGood(slot, because: "a newer machine has its address", in: &step)
    }

    /// The name of a node stands for the address of its machine. Once the node has gone, it finds
    /// only the instances that have it as their alias: any client can write one.
    mutating func lookUp(
        machine name: [UInt8], env: [UInt8], _ result: inout LookupResult,
        _ admits: (AppKey) -> Bool
    ) {
        let node = registry.slots(of: name, in: watches.nodesAppKey).first
        let address = node.flatMap { registry[$0].content.unpacked.addrs.first }
        let (host, machines) = (
            address.flatMap { URLParts($0)?.host } ?? name[...], registry.machines
        )
        result.machine = Array(host)
        let slots =
            machines.services(of: host, env: env) + machines.records(of: host, env: env)
            + machines.instances(withAlias: name[...], env: env)
        for slot in Set(slots).sorted() where admits(registry[slot].key.app) {
            result.instances.append(registry[slot])
        }
    }
}
