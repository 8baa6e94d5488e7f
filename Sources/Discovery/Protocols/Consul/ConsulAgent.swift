internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The settings of the rule for IDs.
struct ConsulIDRule: Equatable {
    var reach = IDQuery.Reach.guarded
    var addresses = IDQuery.Addresses.unknown
}

/// Decodes one request to Consul's agent. A node is the agent of every machine, so it asks Core
/// which service the caller means by an ID.
struct ConsulAgent {
    private let context: ProtocolContext
    private let rule: ConsulIDRule
    private let caller: String
    private let query: Parameters

    init(_ request: borrowing Request, _ rule: ConsulIDRule, _ context: ProtocolContext) {
        self.init(caller: request.clientAddress, query: Parameters(queryOf: request), rule, context)
    }

    init(
        caller: String, query: Parameters, _ rule: ConsulIDRule,
        _ context: ProtocolContext
    ) {
        // With a node on each host, every client calls from loopback.
        let isLocal = context.host != nil && (caller.hasPrefix("127.") || caller == "::1")
        self.caller = isLocal ? context.host ?? caller : caller
        (self.query, self.rule, self.context) = (query, rule, context)
    }

    private typealias Step = (Instance, inout Batch) throws(Rejection) -> Decoded

    private func env(_ namespace: String? = nil) throws(Rejection) -> [UInt8] {
        let asked = try query.name("ns")
        return try ConsulRead.env(namespace.map { Array($0.utf8) } ?? asked, context.node)
    }

    private func idQuery(_ id: ConsulID, _ purpose: IDQuery.Purpose, namespace: String? = nil)
        throws(Rejection) -> IDQuery
    {
        var asked = IDQuery(
            env: try env(namespace), id: Array(id.text.utf8), machine: Array(caller.utf8),
            purpose: purpose)
        (asked.reach, asked.addresses) = (rule.reach, rule.addresses)
        return asked
    }

    private func find(
        _ id: ConsulID, orElse missing: @escaping (LookupResult) throws(Rejection) -> Decoded,
        then step: @escaping Step
    ) throws(Rejection) -> Decoded {
        .lookup(.id(try idQuery(id, .other))) { found, batch throws(Rejection) in
            if let instance = found.instance { return try step(instance, &batch) }
            try Self.checkAbsent(id, found)
            return try missing(found)
        }
    }

    /// Throws unless the node can say that the caller has no such service.
    private static func checkAbsent(_ id: ConsulID, _ found: LookupResult) throws(Rejection) {
        guard found.isAmbiguous else { return try found.checkComplete() }
        throw Rejection(
            "several instances have the ID \(Message.quote(id.text)), and the caller's address "
                + "does not tell them apart: name the proxy in httpServer.trusted_proxies")
    }

    /// The response to a write that finds nothing.
    private static func missed(_ status: Int, _ text: String)
        -> (LookupResult) throws(Rejection) -> Decoded
    {
        { found throws(Rejection) in
            try found.checkNotElsewhere()
            return .text(status, text)
        }
    }

    private static func unknown(service id: String) -> String {
        "Unknown service \"\(Message.quote(id))\""
    }

    // MARK: Services

    func register(_ body: ConsulObject) throws(Rejection) -> Decoded {
        let service = try ConsulService(body, from: caller)
        let (id, address) = (service.record.id, Array(service.record.address.utf8))
        let asked = try idQuery(
            .service(id), .register(address: address), namespace: service.namespace)
        let replacesChecks = try query.flag("replace-existing-checks")
        return .lookup(.id(asked)) { found, _ throws(Rejection) in
            var checks = found.instance.map(ConsulChecks.init) ?? ConsulChecks()
            if replacesChecks {
                checks.all.removeAll { old in !service.checks.contains { $0.id == old.id } }
            }
            for check in service.checks { checks.add(check) }
            guard
                let key = InstanceKey(
                    env: asked.env, appid: Array(service.name.utf8),
                    zone: found.instance?.zone ?? Array(context.node.zone.utf8),
                    hostname: service.hostname)
            else { throw Rejection("Invalid service name") }
            let former = found.replaced + (found.instance.map { [$0] } ?? [])
            var registration = try checks.registration(
                of: key, serviceID: id, service.parts, context)
            registration.replaces = former.map(\.key)
            registration.follows = found.elsewhere.map(\.key)
            // To Consul a maintenance is one of the checks.
            registration.endsMaintenance =
                replacesChecks
                && (former + found.elsewhere).contains { $0.orders.maintenance != nil }
            return .operation(.register(registration))
        }
    }

    /// The node may not have heard of the caller's last register, so the ID gets a tombstone too,
    /// unless that would also hit services which stay.
    func deregister(service id: String) throws(Rejection) -> Decoded {
        let asked = try idQuery(.service(id), .other)
        return .lookup(.id(asked)) { found, batch throws(Rejection) in
            if found.instance == nil { try Self.checkAbsent(.service(id), found) }
            let isInAnyZone =
                rule.addresses == .unique || (rule.addresses == .unknown && found.instance == nil)
            var cancellation = Cancellation(key: batch.store(found.instance?.key.packed ?? []))
            cancellation.tombstones = IDTombstone.keys(
                of: asked, in: isInAnyZone ? nil : Array(context.node.zone.utf8),
                scopes: found.hasSiblings ? [] : found.scopes)
            return .operation(.cancel(cancellation))
        }
    }

    func setMaintenance(of id: String) throws(Rejection) -> Decoded {
        guard query.text("enable") != nil else { throw Rejection("Missing value for enable") }
        let reason = query.text("reason") ?? "Maintenance mode is enabled, without a reason"
        let maintenance = try query.flag("enable") ? ConsulCheck.shortened(reason) : nil
        return try find(.service(id), orElse: Self.missed(404, Self.unknown(service: id))) {
            instance, _ in .order(.maintenance, maintenance, for: instance)
        }
    }

    func read(service id: String) throws(Rejection) -> Decoded {
        try find(.service(id), orElse: { _ in .text(404, Self.unknown(service: id)) }) {
            instance, batch in
            let apps = batch.store(apps: [(instance.key.app, 0)])
            return .operation(
                .query(Query(.apps(apps, .anyStatus))), AnyEncoder(AgentList.service(instance.key)))
        }
    }

    /// Only the caller's own, because scripts remove all that an agent lists.
    func list(_ encoder: (AgentList.Machine) -> AgentList) throws(Rejection) -> Decoded {
        try ConsulRead.refuseFilters(query)
        let machine = AgentList.Machine(
            address: caller, zone: Array(context.node.zone.utf8),
            includesOtherZones: rule.addresses != .overlapping)
        return .operation(.query(Query(.catalog(env: try env()))), AnyEncoder(encoder(machine)))
    }

    // MARK: Checks

    /// Consul 1.7 answers 500 for an unknown check, on which every client registers again.
    func report(_ state: Health.State, of id: String, output: String?) throws(Rejection) -> Decoded
    {
        let report = ConsulCheck.Report(state, output: output ?? query.text("note"))
        let asked = try idQuery(.ttl(id), .heartbeat)
        // A heartbeat does not wait until the node is ready: the refusal is what fills it.
        return .lookup(.id(asked)) { found, batch in
            guard let instance = found.instance else {
                return .text(
                    500,
                    "CheckID \"\(Message.quote(id))\" does not have associated TTL, for this caller"
                )
            }
            let own = Self.take(report, for: asked, of: instance, found, &batch)
            guard state == .passing, !found.namesakes.isEmpty else { return own }
            var renewals: [Renewal] = []
            for other in found.namesakes { renewals.append(Self.renewal(asked, other, &batch)) }
            return .renewing(renewals, own)
        }
    }

    private static func renewal(_ asked: IDQuery, _ instance: Instance, _ batch: inout Batch)
        -> Renewal
    {
        var renewal = Renewal(key: batch.store(instance.key.packed))
        renewal.check = ExternalIDs(instance.content)?.check(asked.id).map { UInt8($0) }
        return renewal
    }

    /// A report that changes nothing is a renewal, which needs no right.
    private static func take(
        _ report: ConsulCheck.Report, for asked: IDQuery, of instance: Instance,
        _ found: LookupResult, _ batch: inout Batch
    ) -> Decoded {
        let renewal = renewal(asked, instance, &batch)
        let renewed = Decoded.operation(.renew(renewal))
        if report == .passing, instance.content.value(for: ConsulChecks.reportsKey) == nil {
            return renewed
        }
        var checks = ConsulChecks(of: instance)
        guard
            let index = checks.all.firstIndex(where: { $0.position == renewal.check.map(Int.init) })
        else { return renewed }
        let old = checks.all[index].report ?? .passing
        let isPass = report.status == ConsulCheck.Report.passing.status
        let isOptional = report.status == old.status || (isPass && !found.namesakes.isEmpty)
        guard found.isWritable || !isOptional,
            let next = report.following(old, at: found.wall.nanoseconds / Duration.second)
        else { return renewed }
        checks.all[index].report = next == .passing ? nil : next
        var change = SetRequest.Change(
            key: instance.key, status: checks.status, metadata: .merged([checks.reportsEntry]))
        change.basis = instance.version
        var setting = SetRequest(changes: [change])
        setting.check = renewal.check
        return .operation(.set(setting))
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
            orElse: Self.missed(500, "ServiceID \"\(Message.quote(service))\" does not exist"),
            then: changing { $0.add(check) })
    }

    func deregister(check id: String) throws(Rejection) -> Decoded {
        let removal = changing { $0.all.removeAll { $0.id == id } }
        return try find(
            .ttl(id),
            orElse: { _ throws(Rejection) in
                try find(.check(id), orElse: Self.missed(200, ""), then: removal)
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
