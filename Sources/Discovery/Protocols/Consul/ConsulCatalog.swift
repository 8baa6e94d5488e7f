internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Decodes `catalog/register` and `catalog/deregister`, which name the machine that they are about.
struct ConsulCatalog {
    private let body: ConsulObject
    private let context: ProtocolContext
    private let name: String
    private let env: [UInt8]
    private let zone: [UInt8]

    init(_ body: ConsulObject, _ caller: ConsulCaller) throws(Rejection) {
        guard let name = try body.name("Node") else { throw Rejection("Must provide node") }
        let datacenter = try body.name("Datacenter") ?? caller.query.text("dc")
        let (own, service) = (
            try body.name("Namespace"), try body.object("Service")?.name("Namespace")
        )
        (self.body, self.name, context, env) = (
            body, name, caller.context, try caller.env(own ?? service)
        )
        zone = datacenter.map { Array($0.utf8) } ?? caller.zone
    }

    /// `isWhole`: whether the writes are meant for all that the machine has.
    private func find(
        isWhole: Bool = false,
        _ step: @escaping (ConsulMachine, LookupResult) throws(Rejection) -> [Write]
    )
        -> Decoded
    {
        .lookup(.machine(Array(name.utf8), env: env)) { found, _ throws(Rejection) in
            guard found.zones.contains(where: { $0.utf8.elementsEqual(zone) }) else {
                return .text(500, ConsulList.unknownZone)
            }
            do throws(Rejection) {
                let writes = try step(ConsulMachine(found, env: env, zone: zone, context), found)
                let partial = Rejection(
                    "this node has removed all that it knows of, but cannot reach a peer that may "
                        + "know more: try again", refusal: .notReady)
                return .writes(
                    writes.first ?? .cancel(nil), then: Array(writes.dropFirst()),
                    ending: isWhole && found.hasUnreachablePeer ? partial : nil)
            } catch {
                return try .ifMalformed(error)
            }
        }
    }

    // MARK: Register

    func register() throws(Rejection) -> Decoded {
        let (sent, skips) = (try node(), try body.flag("SkipNodeUpdate"))
        if sent.address.isEmpty, !skips {
            throw Rejection("Must provide address if SkipNodeUpdate is not set")
        }
        let single = try body.object("Check").map { [$0] } ?? []
        let checks = try (single + body.objects("Checks")).filter { !$0.isEmpty }
            .map { object throws(Rejection) in
                (check: try FixedCheck(object), service: try object.name("ServiceID"))
            }
        return find { machine, found throws(Rejection) in
            var node = skips ? machine.description ?? sent : sent
            if node.address.isEmpty { node.address = machine.host }
            // A team that may write only its services can do without a description.
            let needsRight = node.meta != nil || !body.has("Service")
            let describes =
                machine.isWritable ? !skips || machine.description == nil : needsRight && !skips
            var writes = describes ? [try machine.describe(node)] : []
            // The checks of the machine come first, so that no service is up before they count.
            let sentChecks = checks.filter { $0.service == nil }.map { ($0.check.id, $0.check) }
            let own = Dictionary(sentChecks) { $1 }.values.sorted { $0.id < $1.id }
            if !own.isEmpty { try machine.checkRoom(for: own.map(\.id)) }
            for check in own {
                writes.append(
                    try machine.set(check: check.id, on: node) { checks throws(Rejection) in
                        try checks.add(check)
                    })
            }
            return writes + (try services(on: node, checks, machine, found))
        }
    }

    private func node() throws(Rejection) -> ConsulNode {
        let address = try body.text("Address") ?? ""
        guard address.isEmpty || InstanceFacts.isHost(address) else {
            throw Rejection(
                "Address must be an IP address or a host name, got \(Message.quote(address))")
        }
        var node = ConsulNode(name: name, address: address)
        let (meta, tagged) = (try body.meta("NodeMeta"), try body.meta("TaggedAddresses"))
        (node.meta, node.taggedAddresses) = (
            meta.isEmpty ? nil : meta, tagged.isEmpty ? nil : tagged
        )
        (node.id, node.isExternal) = (try body.name("ID"), true)
        return node
    }

    /// The service of the body, the others for which it has checks, and those that have the address
    /// of their node if that changes.
    private func services(
        on node: ConsulNode, _ checks: [(check: FixedCheck, service: String?)],
        _ machine: ConsulMachine, _ found: LookupResult
    ) throws(Rejection) -> [Write] {
        let sent = try body.object("Service").flatMap { $0.isEmpty ? nil : $0 }
            .map { object throws(Rejection) in
                try ConsulService(object, on: node, host: machine.host)
            }
        let byService = Dictionary(grouping: checks, by: \.service)
        var ids = Set(byService.keys.compactMap(\.self) + [sent?.record.id].compactMap(\.self))
        var changed: [String: ConsulService] = [:]
        for held in try body.flag("SkipNodeUpdate") ? [] : machine.instances {
            guard let service = ConsulService(held, movedWith: node) else { continue }
            changed[service.record.id] = service
            ids.insert(service.record.id)
        }
        if let sent { changed[sent.record.id] = sent }
        return try ids.sorted().map { id throws(Rejection) in
            let held = machine.service(id)
            var all = held.map(ConsulCheckRules.init) ?? ConsulCheckRules()
            for (check, _) in byService[id] ?? [] { try all.add(check) }
            if let service = changed[id] {
                return .register(try registration(of: service, all, replacing: held))
            }
            if let held { return .register(try all.amendment(of: held, context)) }
            try found.checkNotElsewhere()
            throw Rejection("Missing service registration for ServiceID \(Message.quote(id))")
        }
    }

    /// A service that its agent has registered stays that agent's: its checks go on as they are,
    /// and only its tags, meta and weights can change here.
    private func registration(
        of sent: ConsulService, _ checks: ConsulCheckRules, replacing held: Instance?
    ) throws(Rejection) -> Registration {
        var service = sent
        if let held, let record = ConsulRecord.of(held), record.node?.isExternal != true {
            try service.keepPlace(of: held, record)
            var registration = try checks.registration(
                of: held.key, as: .service(record.id), service.parts, context)
            registration.basis = held.version
            return registration
        }
        var registration = try checks.registration(
            of: try service.key(env: env, zone: zone), as: .service(service.record.id),
            service.parts, context)
        registration.replaces = held.map { [$0.key] } ?? []
        return registration
    }

    // MARK: Deregister

    func deregister() throws(Rejection) -> Decoded {
        let (serviceID, checkID) = (try body.name("ServiceID"), try body.name("CheckID"))
        return find(isWhole: serviceID == nil && checkID == nil) {
            machine, found throws(Rejection) in
            if let serviceID { return [cancel(service: serviceID, machine, found)] }
            if let checkID { return [try cancel(check: checkID, machine, found)] }
            // The services go first, or they would be up for a moment without their machine's
            // checks.
            let keys = machine.instances.map(\.key)
            let ordered = keys.filter { !$0.isOfMachine } + keys.filter(\.isOfMachine)
            return ordered.map { .cancel($0) } + [try machine.remove("")]
        }
    }

    private func cancel(service id: String, _ machine: ConsulMachine, _ found: LookupResult)
        -> Write
    {
        let query = IDQuery(
            env: env, id: Array(ConsulID.service(id).text.utf8), machine: found.machine,
            purpose: .other)
        // A proxy's tombstone would hit all replicas behind it.
        let isAlone = machine.instances.count { ConsulRecord.of($0)?.id == id } <= 1
        return .cancel(
            machine.service(id)?.key,
            tombstones: IDTombstone.keys(of: query, in: zone, scopes: isAlone ? found.scopes : []))
    }

    private func cancel(check id: String, _ machine: ConsulMachine, _ found: LookupResult)
        throws(Rejection) -> Write
    {
        for instance in machine.instances {
            var checks = ConsulCheckRules(of: instance)
            guard checks.remove(id) else { continue }
            if instance.key.isOfMachine { return .cancel(instance.key) }
            return .register(try checks.amendment(of: instance, context))
        }
        try found.checkNotElsewhere()
        return machine.isWritable ? try machine.remove(id) : .cancel(nil)
    }
}
