import DiscoveryCore

/// A provider that moves between another registry and this one. A mirror writes its copy at any
/// node, in the provider's zone or in another, whatever the provider does meanwhile. The provider
/// renews nothing, so its own registration fails after a few seconds.
enum Migrant {
    enum Action: CaseIterable {
        case copy, copyToOtherZone, removeCopy, register, deregister
    }

    static let key = Names.instance(app: 96, zone: Host.zoneName(0), provider: 0)
    static let copies = [Host.zoneName(0), "b"].map { zone in
        let hostname = key.originalHostname + MirroredCopy.suffix(for: "source").utf8
        guard
            let copy = InstanceKey(
                env: Array(key.packed[key.env.range]), appid: Array(key.packed[key.appid.range]),
                zone: Array(zone.utf8), hostname: Array(hostname))
        else { preconditionFailure("the names are short") }
        return copy
    }

    fileprivate static func registration(of key: InstanceKey) -> Operation {
        let profile = Profile(ttl: key.isOfCopy ? nil : 3, isPermanent: true)
        // Without an address, no node probes the instance.
        let content = InstanceContent(
            region: [], version: [], addrs: [], metadata: profile.declared)
        guard let content else { preconditionFailure("the content is short") }
        return .register(Registration(key: key, content: content, status: .up))
    }
}

extension World {
    func carryOut(_ action: Migrant.Action, at host: Host) {
        guard takesActions(host) else { return }
        trace.add(now, host.name, "operator", "\(action) \(Names.text(Migrant.key))")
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
