internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The requests to an agent that are about its machine.
extension ConsulAgent {
    func setMachineMaintenance() throws(Rejection) -> Decoded {
        let (id, reason) = (ListedCheck.machineMaintenanceID, try maintenanceReason())
        return try changeMachine(beginsMaintenance: reason != nil) { machine throws(Rejection) in
            guard let reason else { return try machine.remove(id) }
            let check = FixedCheck(id: id, name: "Node Maintenance Mode", notes: reason)
            return try machine.set(check: id, on: caller.node) {
                $0 = ConsulCheckRules(fixed: check)
            }
        }
    }

    func register(ofMachine check: ConsulCheck) throws(Rejection) -> Decoded {
        try changeMachine { machine throws(Rejection) in
            try machine.checkRoom(for: [check.id])
            return try machine.set(check: check.id, on: caller.node) { $0.add(check) }
        }
    }

    /// Such a write takes all services of a machine out, so it is refused where the node can see
    /// that the caller's address may stand for other machines.
    private func changeMachine(
        beginsMaintenance: Bool = false,
        _ write: @escaping (ConsulMachine) throws(Rejection) -> Write
    ) throws(Rejection) -> Decoded {
        if caller.isProxy || !ConsulService.isAddress(caller.address) {
            throw .unsupported(
                "this would affect every service behind the proxy \(caller.address): name it in "
                    + "httpServer.trusted_proxies")
        }
        let env = try caller.env()
        return .lookup(.machine(Array(caller.address.utf8), env: env)) {
            found, _ throws(Rejection) in
            let zones = found.instances.map(\.zone)
            var zone = caller.zone
            if let other = zones.first, !zones.contains(zone), rule.addresses != .overlapping {
                guard rule.addresses == .unique else {
                    throw .unsupported(
                        "\(caller.address) has services only in the zone "
                            + "\(String(decoding: other, as: UTF8.self)): ask a node there, or set "
                            + "consul.addresses")
                }
                zone = other
            }
            let machine = ConsulMachine(found, env: env, zone: zone, caller.context)
            let twin =
                beginsMaintenance && rule.addresses == .unknown
                ? machine.twin(among: found.instances) : nil
            return .writes(try write(machine), then: [], ending: twin.map(Self.stillInTraffic))
        }
    }
}
