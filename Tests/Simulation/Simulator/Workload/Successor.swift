import DiscoveryCore

/// Two processes with one key. The first sets an override for itself and dies, as a client of
/// Eureka may. The second registers at a node that lacks the first, and must get traffic.
enum Successor {
    enum Action { case overrideAndDie, register }

    static let key = Names.instance(app: 97, zone: Host.zoneName(0), provider: 0)

    /// Only the second process is permanent, which tells the two apart.
    fileprivate static func registration(lease: String) -> Operation {
        let entry = InstanceContent.Entry(
            key: Array(Declarations.leaseKey.utf8), value: Array(lease.utf8))
        // Without an address, no node probes the instance.
        let content = InstanceContent(region: [], version: [], addrs: [], metadata: [entry])
        guard let content else { preconditionFailure("the content is short") }
        return .register(Registration(key: key, content: content, status: .up))
    }

    fileprivate static var ownOverride: Operation {
        let down = Array("DOWN".utf8)
        let entries = [
            Orders.Kind.override.entry(down),
            .init(key: Array(Orders.ownOverrideKey.utf8), value: down),
        ]
        return .set(SetRequest(changes: [.init(key: key, status: nil, metadata: .merged(entries))]))
    }
}

extension World {
    func carryOut(_ action: Successor.Action, at host: Host) {
        guard takesOrders(host), instance(Successor.key, on: host) == nil else { return }
        trace.add(now, host.name, "ordered", "\(action) \(Names.text(Successor.key))")
        lastChange = now
        let operations =
            switch action {
            case .overrideAndDie: [Successor.registration(lease: "30s"), Successor.ownOverride]
            case .register: [Successor.registration(lease: Declarations.permanent)]
            }
        for operation in operations {
            var batch = Batch()
            batch.inputs.append(.requested(World.operatorRequest, operation))
            step(host, batch)
        }
    }
}
