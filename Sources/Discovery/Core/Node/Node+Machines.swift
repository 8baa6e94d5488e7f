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

    /// The name of a node stands for the address of its machine, also after the node has gone.
    private mutating func host(named name: [UInt8], env: [UInt8]) -> ArraySlice<UInt8> {
        if let node = registry.slots(of: name, in: watches.nodesAppKey).first {
            return registry[node].content.unpacked.addrs.first.flatMap { URLParts($0)?.host }
                ?? name[...]
        }
        let machines = registry.machines
        guard let slot = machines.instance(withAlias: name[...], env: env),
            machines.services(of: name[...], env: env).isEmpty,
            machines.records(of: name[...], env: env).isEmpty
        else { return name[...] }
        return ExternalIDs(registry[slot].content)?.machine ?? name[...]
    }

    mutating func lookUp(
        machine name: [UInt8], env: [UInt8], _ result: inout LookupResult,
        _ admits: (AppKey) -> Bool
    ) {
        let host = host(named: name, env: env)
        result.machine = Array(host)
        let slots =
            registry.machines.services(of: host, env: env)
            + registry.machines.records(of: host, env: env)
        for slot in slots where admits(registry[slot].key.app) {
            result.instances.append(registry[slot])
        }
    }
}
