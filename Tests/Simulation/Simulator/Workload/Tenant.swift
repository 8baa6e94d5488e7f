import DiscoveryCore

/// A machine with a service that it knows only by an ID, as Consul's clients do. All tenants have
/// the same ID. Their operators name the service by that ID, or by hostname as with Eureka.
struct Tenant {
    enum Action {
        case register, deregister
        /// A heartbeat that changes the status of its check.
        case report
        /// A registration with a basis.
        case changeChecks
        case beginMaintenance, endMaintenance, beginOverride, endOverride
        /// A registration and a deregistration of a machine record.
        case beginMachineMaintenance, endMachineMaintenance
        /// A registration of a check of the machine, which gets no heartbeat.
        case leaveCheck

        static let drawn: [Action] = [
            .register, .register, .register, .deregister, .report, .changeChecks, .beginMaintenance,
            .endMaintenance, .beginOverride, .endOverride, .beginMachineMaintenance,
            .endMachineMaintenance, .leaveCheck,
        ]
    }

    static let count = 3
    static let app = Names.app(appNumber)
    static let ids = (service: "service/web", check: "ttl/web")
    static let leftCheckTTL = TimeSpan.second
    private static let appNumber = 99

    let index: Int
    let zone: Int

    init(_ index: Int, _ options: Options) {
        (self.index, zone) = (index, index % options.nodes.count)
    }

    var address: String { "10.2.0.\(index)" }
    var channel: Channel {
        Channel(id: .max - 2_000 - UInt32(index), source: (0, 0xFFFF_0A02_0000 + UInt64(index)))
    }

    var key: InstanceKey {
        Names.instance(app: Self.appNumber, zone: Host.zoneName(zone), provider: index)
    }

    var recordKey: InstanceKey { recordKey(address) }
    var leftCheckKey: InstanceKey { recordKey("watchdog@\(address)") }

    private func recordKey(_ hostname: String) -> InstanceKey {
        let key = InstanceKey(
            env: Names.env, appid: MachineRecords.appID, zone: Array(Host.zoneName(zone).utf8),
            hostname: Array(hostname.utf8))
        guard let key else { preconditionFailure("the names are short") }
        return key
    }

    /// The TTL outlasts the world.
    var content: InstanceContent {
        content(
            at: "http://\(address):80",
            [
                (ExternalIDs.idsKey, "\(Self.ids.service)\n\(Self.ids.check)"),
                (Declarations.checkKey, "ttl=24h"),
            ])
    }

    var record: InstanceContent { content(at: address, [(ExternalIDs.idsKey, "check/machine")]) }

    var leftCheck: InstanceContent {
        let ttl = "ttl=\(Self.leftCheckTTL / TimeSpan.second)s"
        return content(
            at: address, [(ExternalIDs.idsKey, "check/watchdog"), (Declarations.checkKey, ttl)])
    }

    private func content(at url: String, _ own: [(String, String)]) -> InstanceContent {
        let metadata =
            own + [
                (ExternalIDs.hostsKey, address), (Declarations.leaseKey, Declarations.permanent),
            ]
        let content = InstanceContent(
            region: [], version: [], addrs: [Array(url.utf8)],
            metadata: metadata.map { .init(key: Array($0.utf8), value: Array($1.utf8)) })
        guard let content else { preconditionFailure("the content is short") }
        return content
    }

    func query(for action: Action) -> IDQuery {
        let purpose: IDQuery.Purpose =
            switch action {
            case .register: .register(address: Array(address.utf8))
            case .report: .heartbeat
            case .deregister: .deregister
            default: .update
            }
        var query = IDQuery(
            env: Names.env, id: Array((action == .report ? Self.ids.check : Self.ids.service).utf8),
            machine: Array(address.utf8), purpose: purpose)
        // A deregistration states the machine's zone, as `forward` does at a node of another zone.
        if action == .deregister { query.zone = Array(Host.zoneName(zone).utf8) }
        return query
    }
}

extension World {
    func takesActions(_ host: Host) -> Bool {
        host.own != nil && host.isListening && !host.isPaused && !host.isStopping && hasChecks
            && options.bilibiliNodes.isEmpty
    }

    /// Does what a protocol would: looks the name up, and sends the write that follows.
    func carryOut(_ action: Tenant.Action, of tenant: Tenant, at host: Host) {
        guard let own = host.own, takesActions(host) else { return }
        let (query, key) = (tenant.query(for: action), tenant.key)
        let lookup: Lookup =
            switch action {
            case .beginOverride, .endOverride:
                .host(key.app, hostname: Array(key.packed[key.hostname.range]))
            case .beginMachineMaintenance, .endMachineMaintenance, .leaveCheck:
                .machine(query.machine, env: query.env)
            default: .id(query)
            }
        let found = own.node.lookUp(lookup) { _ in true }
        var batch = Batch()
        guard found.isComplete,
            var operation = operation(action, of: tenant, found, &batch)
        else { return }
        operation.attach(tenant.channel)
        trace.add(now, host.name, "operator", "\(action) \(Names.text(key))")
        see(.commanded(host, tenant, action, held: found.instance))
        lastChange = now
        batch.inputs.append(.requested(World.operatorRequest, operation))
        step(host, batch)
    }

    /// Nil if the request is refused, because the node lacks the service.
    private func operation(
        _ action: Tenant.Action, of tenant: Tenant, _ found: LookupResult,
        _ batch: inout Batch
    ) -> Operation? {
        func set(_ entry: InstanceContent.Entry, check: UInt8? = nil) -> Operation? {
            guard let key = found.instance?.key else { return nil }
            let status: InstanceStatus? = check == nil ? nil : .up
            var setting = SetRequest(
                changes: [.init(key: key, status: status, metadata: .merged([entry]))])
            setting.check = check
            return .set(setting)
        }
        let mark = Array("\(now.nanoseconds)".utf8)
        switch action {
        case .register:
            var registration = Registration(key: tenant.key, content: tenant.content, status: .up)
            registration.replaces = found.replaced.map(\.key)
            return .register(registration)
        case .deregister:
            var cancellation = Cancellation(key: batch.store(found.instance?.key.packed ?? []))
            let query = tenant.query(for: action)
            cancellation.tombstones = IDTombstone.keys(
                of: query, in: query.zone, scopes: found.scopes)
            return .cancel(cancellation)
        case .report: return set(.init(key: Array("report".utf8), value: mark), check: 0)
        case .changeChecks:
            let entry = InstanceContent.Entry(key: Array("checks".utf8), value: mark)
            guard let held = found.instance,
                let content = held.content.merging([entry], keepsOld: true)
            else { return nil }
            var registration = Registration(key: held.key, content: content, status: .up)
            registration.basis = held.version
            return .register(registration)
        case .beginMaintenance: return set(OperatorActions.Kind.maintenance.entry(mark))
        case .endMaintenance: return set(OperatorActions.Kind.maintenance.entry(nil))
        case .beginOverride: return set(OperatorActions.Kind.override.entry(mark))
        case .endOverride: return set(OperatorActions.Kind.override.entry(nil))
        case .beginMachineMaintenance:
            return .register(
                Registration(key: tenant.recordKey, content: tenant.record, status: .waiting))
        case .leaveCheck:
            return .register(
                Registration(key: tenant.leftCheckKey, content: tenant.leftCheck, status: .up))
        case .endMachineMaintenance:
            let key = tenant.recordKey
            let isHeld = found.instances.contains { $0.key == key }
            var cancellation = Cancellation(key: batch.store(isHeld ? key.packed : []))
            cancellation.tombstones = isHeld ? [] : [key]
            return .cancel(cancellation)
        }
    }
}
