internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// Consul's nodes, gathered from services, machine records and the nodes of the registry.
struct MachineTable {
    struct Name: Hashable, Comparable {
        let node: String
        let zone: String

        static func < (one: Name, other: Name) -> Bool {
            (one.node, one.zone) < (other.node, other.zone)
        }
    }

    /// What one instance says of its machine.
    struct Part {
        /// Whose description of the machine counts.
        fileprivate enum Claim { case none, service, description }

        let node: ConsulNode
        let zone: String
        fileprivate var claim = Claim.none
        fileprivate var isInUse = false
        fileprivate var hasAgent = false
        fileprivate var checks: [ListedCheck] = []
        fileprivate var serviceDigest: UInt64 = 0

        var name: Name { Name(node: node.name, zone: zone) }
        var byteCount: Int { 250 + checks.count * 300 + (node.meta?.count ?? 0) * 100 }
    }

    struct Row {
        var node: ConsulNode
        let zone: String
        /// False for a machine with nothing but a node of the registry.
        var isInUse = false
        private var isDescribed = false
        private var hasAgent = false
        private var ownChecks: [String: ListedCheck] = [:]
        /// The exclusive or of the digests of its services.
        private var services: UInt64 = 0

        /// An empty row for the machine of its first part.
        init(for part: Part) { (node, zone) = (part.node, part.zone) }

        /// Watchers such as Traefik's compare lists of checks. So the agent's check changes with
        /// the services, or one without a check would go unnoticed.
        var checks: [ListedCheck] {
            var agent = ListedCheck.agent
            agent.modifyIndex += Int64(services % 1_000_000_000)
            return ownChecks.values.sorted { $0.id < $1.id } + (hasAgent ? [agent] : [])
        }

        /// Parts must come in the order of the catalog: the last of equal rank wins.
        mutating func add(_ part: Part) {
            (isInUse, hasAgent) = (isInUse || part.isInUse, hasAgent || part.hasAgent)
            for check in part.checks { ownChecks[check.id] = check }
            services ^= part.serviceDigest
            if part.claim == .description { (node, isDescribed) = (part.node, true) }
            if part.claim == .service, !isDescribed { node = part.node }
        }
    }

    private var table: [Name: Row] = [:]

    var rows: [Row] { table.sorted { $0.key < $1.key }.map(\.value) }

    mutating func add(_ part: Part) { table[part.name, default: Row(for: part)].add(part) }
}

extension MachineTable.Part {
    init(_ entry: ConsulEntry) {
        self.init(node: entry.node, zone: entry.zone, isInUse: true, hasAgent: entry.hasAgent)
        // ACLs may hide the records themselves. A copy's checks come from whoever writes its app.
        if !entry.isAway, !entry.isCopy { checks = entry.machineChecks }
        // Any team can name a node in the catalog, with any address.
        guard entry.hasAgent else { return }
        var service = entry.service
        service.index = 1
        (claim, serviceDigest) = (.service, service.value.digest)
    }

    /// Nil unless the instance is a machine record or a node of the registry.
    init?(_ instance: Instance) {
        guard let node = ConsulNode(of: instance) else { return nil }
        self.init(
            node: node, zone: String(decoding: instance.zone, as: UTF8.self),
            hasAgent: node.isExternal != true)
        guard instance.key.isOfMachine else { return }
        (isInUse, checks) = (true, ListedCheck.all(ofRecord: instance))
        if instance.describesMachine { claim = .description }
    }

    /// Every machine has an agent, also before it registers anything.
    init(agent node: ConsulNode, in zone: String) {
        self.init(node: node, zone: zone, hasAgent: true)
    }
}
