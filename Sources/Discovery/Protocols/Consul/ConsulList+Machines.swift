internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryProtocolKit

/// The lists that are about Consul's nodes.
extension ConsulList {
    /// All nodes, or all checks.
    func writeMachines(_ instances: [Instance], _ sieve: Sieve, to body: inout ResponseBody)
        throws(MemoryShortage)
        -> Summary
    {
        var isBlank = true
        let digest = try body.append { add throws(MemoryShortage) in
            var table = MachineTable()
            for instance in instances where !table.add(instance) {
                guard let entry = entry(instance) else { continue }
                table.add(entry)
                guard kind == .state, admits(entry.node) else { continue }
                // Clients join checks by their node, and the others on this one are not affected.
                let checks =
                    entry.checks + (entry.isAway ? entry.machineChecks.map(\.forOneService) : [])
                for value in values(of: checks, on: entry.node, of: entry.service, sieve) {
                    isBlank = false
                    try add(value)
                }
            }
            for row in table.rows where admits(row.node) {
                let values =
                    kind == .state
                    ? values(of: row.checks, on: row.node, of: nil, sieve)
                    : [row.node.value(in: row.zone)].filter { sieve.admits($0) }
                for value in values {
                    if row.isInUse { isBlank = false }
                    try add(value)
                }
            }
        }
        return Summary(digest: digest, isBlank: isBlank)
    }

    private func values(
        of checks: [HealthCheck], on node: ConsulNode, of service: ConsulEntry.Service?,
        _ sieve: Sieve
    ) -> [ConsulValue] {
        checks.filter { $0.state.name == state ?? $0.state.name }
            .map { $0.value(on: node.name, of: service) }.filter { sieve.admits($0) }
    }

    /// One node, with its services or with all its checks.
    func writeNode(_ instances: [Instance], _ sieve: Sieve, to body: inout ResponseBody) -> Summary
    {
        let (row, entries) = machine(among: instances)
        let services = entries.filter { sieve.admits($0.service.value) }.map(\.service)
        let node = row.map { $0.node.value(in: $0.zone) }
        let value: ConsulValue
        switch kind {
        case .nodeMap:
            let byID = Dictionary(services.map { ($0.id, $0.value) }) { $1 }
            value = node.map { .record(["Node": $0, "Services": .map(byID)]) } ?? .null
        case .nodeList:
            let list: ConsulValue = node == nil ? .null : .list(services.map(\.value))
            value = .record(["Node": node ?? .null, "Services": list])
        default:
            value = .list(
                row.map { row in
                    values(of: row.checks, on: row.node, of: nil, sieve)
                        + entries.flatMap {
                            values(of: $0.checks, on: row.node, of: $0.service, sieve)
                        }
                } ?? [])
        }
        return Summary(digest: body.append(value), isBlank: entries.isEmpty)
    }

    /// A machine has what it has registered, and what is at its address. Of machines with one name,
    /// that in the node's zone is meant.
    private func machine(among instances: [Instance]) -> (MachineTable.Row?, [ConsulEntry]) {
        let named = instances.filter {
            !$0.isFromConsul && $0.key.packed[$0.key.hostname.range].elementsEqual(name.utf8)
        }
        let host =
            named.lazy.compactMap(ConsulNode.init(of:)).first?.address ?? name
        let all =
            named
            + instances.filter {
                $0.isRegistered(at: host) || $0.content.text(for: ExternalIDs.aliasKey) == name
            }
        let isHere = agent != nil || all.contains { $0.zone == self.zone }
        let zone = isHere ? self.zone : all.first?.zone ?? self.zone
        let zoneName = String(decoding: zone, as: UTF8.self)
        var (table, entries) = (MachineTable(), [ConsulEntry]())
        for instance in all where instance.zone == zone && !table.add(instance) {
            guard let entry = entry(instance) else { continue }
            table.add(entry)
            entries.append(entry)
        }
        if let agent { table.add(agent: agent, in: zoneName) }
        let rows = table.rows
        let own = rows.first { $0.node.name == name } ?? rows.first { $0.node.address == host }
        if own != nil || entries.isEmpty { return (own, entries) }
        table.add(agent: ConsulNode(name: name, address: host), in: zoneName)
        return (table.rows.first { $0.node.name == name }, entries)
    }
}
