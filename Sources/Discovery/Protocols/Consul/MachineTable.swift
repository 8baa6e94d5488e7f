internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryProtocolKit

/// Consul's nodes, gathered from services, machine records and the nodes of the registry.
struct MachineTable {
    struct Row {
        var node: ConsulNode
        let zone: String
        /// False for a machine with nothing but a node of the registry.
        var isInUse = false
        fileprivate var isDescribed = false
        fileprivate var hasAgent = false
        fileprivate var ownChecks: [String: HealthCheck] = [:]
        /// The exclusive or of the digests of its services.
        fileprivate var services: UInt64 = 0

        /// Watchers such as Traefik's compare lists of checks. So the agent's check changes with
        /// the services, or one without a check would go unnoticed.
        var checks: [HealthCheck] {
            var agent = HealthCheck.agent
            agent.modifyIndex += Int64(services % 1_000_000_000)
            return ownChecks.values.sorted { $0.id < $1.id } + (hasAgent ? [agent] : [])
        }
    }

    private struct Name: Hashable {
        let node: String
        let zone: String
    }

    private var table: [Name: Row] = [:]

    var rows: [Row] { table.values.sorted { ($0.node.name, $0.zone) < ($1.node.name, $1.zone) } }

    mutating func add(_ entry: ConsulEntry) {
        update(entry.node, in: entry.zone) { row in
            row.isInUse = true
            // ACLs may hide the records themselves.
            for check in entry.isAway ? [] : entry.machineChecks { row.ownChecks[check.id] = check }
            guard entry.hasAgent else { return }
            // Any team can name a node in the catalog, with any address.
            if !row.isDescribed { row.node = entry.node }
            row.hasAgent = true
            var service = entry.service
            service.index = 1
            row.services ^= service.value.digest
        }
    }

    /// Returns false unless the instance is a machine record or a node of the registry.
    mutating func add(_ instance: Instance) -> Bool {
        guard let node = ConsulNode(of: instance) else { return false }
        update(node, in: String(decoding: instance.zone, as: UTF8.self)) { row in
            if node.isExternal != true { row.hasAgent = true }
            guard instance.key.isOfMachine else { return }
            row.isInUse = true
            for check in HealthCheck.all(ofRecord: instance) { row.ownChecks[check.id] = check }
            if instance.describesMachine { (row.node, row.isDescribed) = (node, true) }
        }
        return true
    }

    /// Every machine has an agent, also before it registers anything.
    mutating func add(agent node: ConsulNode, in zone: String) {
        update(node, in: zone) { $0.hasAgent = true }
    }

    private mutating func update(_ node: ConsulNode, in zone: String, _ change: (inout Row) -> Void)
    {
        change(&table[Name(node: node.name, zone: zone), default: Row(node: node, zone: zone)])
    }
}
