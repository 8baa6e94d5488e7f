internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Makes the writes of the records of one `MachineRecords`: one for its description, and one for
/// each of its checks. A maintenance is a check that is always critical.
struct ConsulMachine {
    let env: [UInt8]
    let zone: [UInt8]
    /// How instances name the machine.
    let host: String
    /// The services and records in `zone` that the caller may write.
    let instances: [Instance]
    private let scopes: [[UInt8]]
    private let context: ProtocolContext

    init(_ found: LookupResult, env: [UInt8], zone: [UInt8], _ context: ProtocolContext) {
        (self.env, self.zone, self.context, scopes) = (env, zone, context, found.scopes)
        host = String(decoding: found.machine, as: UTF8.self)
        instances = found.instances.filter { $0.zone == zone }
    }

    var description: ConsulNode? {
        instances.first(where: \.describesMachine).flatMap(ConsulNode.init)
    }

    var isWritable: Bool {
        scopes.contains { scope in
            scope == MachineRecords.appID
                || (scope.last == UInt8(ascii: "*")
                    && MachineRecords.appID.starts(with: scope.dropLast()))
        }
    }

    func service(_ id: String) -> Instance? {
        instances.first { !$0.key.isOfMachine && ConsulRecord.of($0)?.id == id }
    }

    /// A service of another zone that has the app, ID and address of a service here.
    func twin(among all: [Instance]) -> Instance? {
        let own = Set(instances.map(\.key).filter { !$0.isOfMachine })
        return all.first { other in
            let (appid, hostname) = (
                other.key.packed.copy(other.key.appid), other.key.packed.copy(other.key.hostname)
            )
            let here = InstanceKey(env: env, appid: appid, zone: zone, hostname: hostname)
            return other.zone != zone && here.map(own.contains) == true
        }
    }

    /// Throws if so many further records would be too many.
    func checkRoom(for checkIDs: [String]) throws(Rejection) {
        var keys = Set(instances.map(\.key).filter(\.isOfMachine))
        for id in checkIDs + [ListedCheck.machineMaintenanceID, ""] { keys.insert(try key(id)) }
        // Each of a service's two hosts has a half.
        guard keys.count > MachineRecords.recordsMax / 2 else { return }
        throw .unsupported("a machine may have at most \(MachineRecords.recordsMax / 2 - 2) checks")
    }

    func describe(_ node: ConsulNode) throws(Rejection) -> Write {
        try record("", ConsulCheckRules(), node)
    }

    /// `change` adds the check to what the machine has under its ID.
    func set(
        check id: String, on node: ConsulNode,
        _ change: (inout ConsulCheckRules) throws(Rejection) -> Void
    ) throws(Rejection) -> Write {
        let key = try key(id)
        var checks =
            instances.first { $0.key == key }.map(ConsulCheckRules.init) ?? ConsulCheckRules()
        try change(&checks)
        return try record(id, checks, node.reference)
    }

    /// The tombstone holds for a record that this node has not heard of yet. An empty ID is that of
    /// the description.
    func remove(_ checkID: String) throws(Rejection) -> Write {
        // The gateway judges a deregistration by its instance, and a tombstone alone has none.
        guard isWritable else { throw Rejection("Permission denied", refusal: .forbidden) }
        let key = try key(checkID)
        return instances.contains { $0.key == key } ? .cancel(key) : .cancel(nil, tombstones: [key])
    }

    private func key(_ checkID: String) throws(Rejection) -> InstanceKey {
        let hostname = ConsulService.hostname(id: checkID, at: host)
        guard
            let key = InstanceKey(
                env: env, appid: MachineRecords.appID, zone: zone, hostname: hostname)
        else { throw Rejection("Invalid node name") }
        return key
    }

    private func record(_ checkID: String, _ checks: ConsulCheckRules, _ node: ConsulNode)
        throws(Rejection) -> Write
    {
        let metadata: [InstanceContent.Entry] =
            [
                .init(ConsulNode.key, json: node), .init(ExternalIDs.hostsKey, host),
            ] + node.alias(of: host)
        return .register(
            try checks.registration(
                of: try key(checkID), as: .check(checkID),
                ([], [Array(node.address.utf8)], metadata),
                context))
    }
}

extension ConsulNode {
    /// Keeps the name of a node's machine known after that node has gone.
    func alias(of host: String) -> [InstanceContent.Entry] {
        name == host ? [] : [.init(ExternalIDs.aliasKey, name)]
    }

    /// Enough to show the machine if it has no description.
    var reference: ConsulNode {
        var node = ConsulNode(name: name, address: address)
        node.isExternal = isExternal
        return node
    }
}
