import DiscoveryCore

/// A provider that moves between another registry and this one. A mirror writes its copy at any
/// node, in either of two zones, whatever the provider does meanwhile.
enum Migrant {
    enum Action: CaseIterable {
        case copy, copyToOtherZone, removeCopy, register, deregister
    }

    static let key = Names.instance(app: 96, zone: Host.zoneName(0), provider: 0)
    static let copies = ["a", "b"].map { zone in
        let hostname = key.originalHostname + MirroredCopy.suffix(for: "source").utf8
        guard
            let copy = InstanceKey(
                env: Array(key.packed[key.env.range]), appid: Array(key.packed[key.appid.range]),
                zone: Array(zone.utf8), hostname: Array(hostname))
        else { preconditionFailure("the names are short") }
        return copy
    }

    fileprivate static func registration(of key: InstanceKey) -> Operation {
        let entry = InstanceContent.Entry(
            key: Array(Declarations.leaseKey.utf8), value: Array(Declarations.permanent.utf8))
        // Without an address, no node probes the instance.
        let content = InstanceContent(region: [], version: [], addrs: [], metadata: [entry])
        guard let content else { preconditionFailure("the content is short") }
        return .register(Registration(key: key, content: content, status: .up))
    }
}

extension World {
    func carryOut(_ action: Migrant.Action, at host: Host) {
        guard takesOrders(host) else { return }
        trace.add(now, host.name, "ordered", "\(action) \(Names.text(Migrant.key))")
        lastChange = now
        var batch = Batch()
        let operation: Operation =
            switch action {
            case .copy: Migrant.registration(of: Migrant.copies[0])
            case .copyToOtherZone: Migrant.registration(of: Migrant.copies[1])
            case .removeCopy: .cancel(Cancellation(key: batch.store(Migrant.copies[0].packed)))
            case .register: Migrant.registration(of: Migrant.key)
            case .deregister: .cancel(Cancellation(key: batch.store(Migrant.key.packed)))
            }
        batch.inputs.append(.requested(World.operatorRequest, operation))
        step(host, batch)
    }
}
