internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Decodes one request to Consul's agent. A node is the agent of every host, so an ID means the
/// instance that was registered for the caller's address, or from it, or else the only one.
struct ConsulAgent {
    private let context: ProtocolContext
    private let caller: String
    private let query: Parameters

    init(_ request: borrowing Request, _ context: ProtocolContext) {
        self.init(caller: request.clientAddress, query: Parameters(queryOf: request), context)
    }

    init(caller: String, query: Parameters, _ context: ProtocolContext) {
        // With a node on each host, every client calls from loopback.
        let isLocal = context.host != nil && (caller.hasPrefix("127.") || caller == "::1")
        self.caller = isLocal ? context.host ?? caller : caller
        (self.query, self.context) = (query, context)
    }

    private typealias Step = (Instance, inout Batch) throws(Rejection) -> Decoded

    private func env(_ namespace: String? = nil) throws(Rejection) -> [UInt8] {
        let asked = try query.name("ns")
        return try ConsulRead.env(namespace.map { Array($0.utf8) } ?? asked, context.node)
    }

    private func find(
        _ id: ConsulID, orElse missing: @escaping () throws(Rejection) -> Decoded,
        then step: @escaping Step
    ) throws(Rejection) -> Decoded {
        let lookup = Lookup.id(
            env: try env(), id: Array(id.text.utf8), host: Array(caller.utf8), isHeartbeat: id.isTTL
        )
        return .lookup(lookup) { found, batch throws(Rejection) in
            if let instance = found.instance, !id.isTTL || mayRenew(instance) {
                return try step(instance, &batch)
            }
            // To a heartbeat all of them are strangers, and its client has to register.
            if found.isAmbiguous, !id.isTTL {
                throw Rejection(
                    "several instances have the ID \(Message.quote(id.text)), and the caller's "
                        + "address does not tell them apart: behind a proxy, IDs must be unique")
            }
            // The refusal of a heartbeat is what fills a node that is not ready.
            if !id.isTTL { try found.checkComplete() }
            return try missing()
        }
    }

    /// A service that has called from its own address needs no proxy. A heartbeat from elsewhere is
    /// then another replica's.
    private func mayRenew(_ instance: Instance) -> Bool {
        guard let ids = ExternalIDs(instance.content) else { return false }
        return ids.ownHost?.elementsEqual(caller.utf8) ?? true
    }

    private static func unknown(service id: String) -> Decoded {
        .text(404, "Unknown service \"\(Message.quote(id))\"")
    }

    // MARK: Services

    func register(_ body: ConsulObject) throws(Rejection) -> Decoded {
        let service = try ConsulService(body, from: caller)
        let (env, id) = (try env(service.namespace), service.record.id)
        let replacesChecks = try query.flag("replace-existing-checks")
        let lookup = Lookup.id(
            env: env, id: Array(ConsulID.service(id).text.utf8),
            host: Array(service.record.address.utf8), reach: .firstHost)
        return .lookup(lookup) { found, _ throws(Rejection) in
            var checks =
                found.instance.map { ConsulChecks(of: $0) }
                ?? ConsulChecks()
            if replacesChecks {
                checks.all.removeAll { old in !service.checks.contains { $0.id == old.id } }
                checks.maintenance = nil
            }
            for check in service.checks { checks.add(check) }
            let zone = found.instance?.zone ?? Array(context.node.zone.utf8)
            guard
                let key = InstanceKey(
                    env: env, appid: Array(service.name.utf8), zone: zone,
                    hostname: service.hostname)
            else { throw Rejection("Invalid service name") }
            var registration = try checks.registration(
                of: key, serviceID: id, service.parts, context)
            registration.replaces = found.instance?.key
            return .operation(.register(registration))
        }
    }

    func deregister(service id: String) throws(Rejection) -> Decoded {
        try find(.service(id), orElse: { .text(200, "") }) { instance, batch in
            .cancel(instance, in: &batch)
        }
    }

    func setMaintenance(of id: String) throws(Rejection) -> Decoded {
        guard query.text("enable") != nil else { throw Rejection("Missing value for enable") }
        let reason = query.text("reason") ?? "Maintenance mode is enabled, without a reason"
        let maintenance = try query.flag("enable") ? ConsulCheck.shortened(reason) : nil
        return try find(.service(id), orElse: { Self.unknown(service: id) }) { instance, _ in
            var checks = ConsulChecks(of: instance)
            checks.maintenance = maintenance
            let entry = InstanceContent.Entry(ConsulChecks.maintenanceKey, maintenance ?? "")
            return .operation(.set(Self.setting(entry, of: instance, checks)))
        }
    }

    func read(service id: String) throws(Rejection) -> Decoded {
        try find(.service(id), orElse: { Self.unknown(service: id) }) { instance, batch in
            let apps = batch.store(apps: [(instance.key.app, 0)])
            return .operation(
                .query(Query(.apps(apps, .anyStatus))), AnyEncoder(AgentList.service(instance.key)))
        }
    }

    /// Only the caller's own, because scripts remove all that an agent lists.
    func list(_ encoder: (String) -> AgentList) throws(Rejection) -> Decoded {
        try ConsulRead.refuseFilters(query)
        return .operation(.query(Query(.catalog(env: try env()))), AnyEncoder(encoder(caller)))
    }

    // MARK: Checks

    /// Consul 1.7 answers 500 for an unknown check, on which every client registers again.
    func report(_ state: Health.State, of id: String, output: String?) throws(Rejection) -> Decoded
    {
        let output = output ?? query.text("note")
        return try find(
            .ttl(id),
            orElse: {
                .text(
                    500,
                    "CheckID \"\(Message.quote(id))\" does not have associated TTL, for this caller"
                )
            }
        ) { instance, batch in
            if state == .passing, instance.shown.value(for: ConsulChecks.reportsKey) == nil {
                return .renew(instance, in: &batch)
            }
            var checks = ConsulChecks(of: instance)
            let report = ConsulCheck.Report(state, output: output)
            guard let index = checks.all.firstIndex(where: { $0.id == id }),
                checks.all[index].report?.status != report?.status
            else { return .renew(instance, in: &batch) }
            checks.all[index].report = report
            var setting = Self.setting(checks.reportsEntry, of: instance, checks)
            setting.renews = true
            return .operation(.set(setting))
        }
    }

    func update(check id: String, _ body: ConsulObject) throws(Rejection) -> Decoded {
        guard let state = ConsulCheck.state(named: try body.text("Status") ?? "") else {
            throw Rejection("Invalid check status: it must be passing, warning or critical")
        }
        return try report(state, of: id, output: try body.text("Output"))
    }

    func register(check body: ConsulObject) throws(Rejection) -> Decoded {
        guard let name = try body.name("Name") else { throw Rejection("Missing check name") }
        guard let service = try body.name("ServiceID") else {
            throw Rejection("a check needs a ServiceID: checks of nodes are not supported")
        }
        let id = try body.name(body.has("ID") ? "ID" : "CheckID")
        let check = try ConsulCheck(body, id: id ?? name)
        return try find(
            .service(service),
            orElse: { .text(500, "ServiceID \"\(Message.quote(service))\" does not exist") },
            then: changing { $0.add(check) })
    }

    func deregister(check id: String) throws(Rejection) -> Decoded {
        let removal = changing { $0.all.removeAll { $0.id == id } }
        return try find(
            .ttl(id),
            orElse: { () throws(Rejection) in
                try find(.check(id), orElse: { .text(200, "") }, then: removal)
            }, then: removal)
    }

    /// Registers an instance again with other checks.
    private func changing(_ change: @escaping (inout ConsulChecks) -> Void) -> Step {
        { instance, _ throws(Rejection) in
            guard let record = ConsulRecord.of(instance) else {
                throw Rejection("the instance was not registered through Consul's API")
            }
            var checks = ConsulChecks(of: instance)
            change(&checks)
            let parts = instance.content.unpacked
            var registration = try checks.registration(
                of: instance.key, serviceID: record.id,
                (parts.version, parts.addrs, parts.metadata),
                context)
            registration.basis = instance.version
            return .operation(.register(registration))
        }
    }

    private static func setting(
        _ entry: InstanceContent.Entry, of instance: Instance, _ checks: ConsulChecks
    ) -> SetRequest {
        var change = SetRequest.Change(
            key: instance.key, status: checks.status, metadata: .merged([entry]))
        change.basis = instance.version
        return SetRequest(changes: [change])
    }
}

/// Consul answers a write with 200 and no body.
struct ConsulWriteEncoder: ResponseEncoder {
    private static let done = ResponseHead(status: 200, contentType: ResponseHead.text)

    func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
        switch outcome {
        // The instance has gone since its lookup. The next heartbeat says so.
        case .done, .renewed, .notFound: Self.done
        default: StatusEncoder().encode(outcome, into: &body)
        }
    }
}
