internal import DiscoveryCore
internal import DiscoveryPlatform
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
    let caller: ConsulCaller
    let rule: ConsulIDRule

    typealias Step = (Instance, LookupResult, inout Batch) throws(Rejection) -> Decoded

    private var context: ProtocolContext { caller.context }
    private var query: Parameters { caller.query }

    private func idQuery(_ id: ConsulID, _ purpose: IDQuery.Purpose, namespace: String? = nil)
        throws(Rejection) -> IDQuery
    {
        var asked = IDQuery(
            env: try caller.env(namespace), id: Array(id.text.utf8),
            machine: Array(caller.address.utf8),
            purpose: purpose)
        (asked.zone, asked.reach, asked.addresses) = (caller.zone, rule.reach, rule.addresses)
        return asked
    }

    func find(
        _ id: ConsulID, to purpose: IDQuery.Purpose,
        orElse missing: @escaping (LookupResult) throws(Rejection) -> Decoded,
        then step: @escaping Step
    ) throws(Rejection) -> Decoded {
        .lookup(.id(try idQuery(id, purpose))) { found, batch throws(Rejection) in
            // No machine reaches the checks of another, dead or not.
            if let instance = found.instance,
                !instance.key.isOfMachine || instance.isRegistered(at: caller.address)
            {
                return try step(instance, found, &batch)
            }
            if purpose != .other || found.isAmbiguous { try Self.checkAbsent(id, found) }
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

    static func unknown(service id: String) -> String {
        "Unknown service \"\(Message.quote(id))\""
    }

    // MARK: Services

    func register(_ body: ConsulObject) throws(Rejection) -> Decoded {
        let service = try ConsulService(body, from: caller.node)
        let (id, address) = (service.record.id, Array(service.record.address.utf8))
        let asked = try idQuery(
            .service(id), .register(address: address), namespace: service.namespace)
        let replacesChecks = try query.flag("replace-existing-checks")
        let decoded = Decoded.lookup(.id(asked)) { found, _ throws(Rejection) in
            var checks = found.instance.map(ConsulCheckRules.init) ?? ConsulCheckRules()
            if replacesChecks {
                checks.all.removeAll { old in !service.checks.contains { $0.id == old.id } }
                checks.fixed = []
            }
            for check in service.checks { checks.add(check.aged(by: caller.age)) }
            let key = try service.key(env: asked.env, zone: found.instance?.zone ?? caller.zone)
            let former = found.replaced + (found.instance.map { [$0] } ?? [])
            var registration = try checks.registration(
                of: key, as: .service(id), service.parts, context)
            (registration.replaces, registration.isFromProcess) = (former.map(\.key), true)
            registration.follows = found.elsewhere.map(\.key)
            // To Consul a maintenance is one of the checks.
            registration.endsMaintenance =
                replacesChecks
                && (former + found.elsewhere).contains { $0.actions.maintenance != nil }
            return .operation(.register(registration))
        }
        guard let warning = ConsulCheckRules.warning(about: service.checks) else { return decoded }
        return .logging("a likely mistake in the service \(Message.quote(id)): \(warning)", decoded)
    }

    /// The node may not have heard of the caller's last registration, so the ID gets a tombstone
    /// too, unless that would also hit services which stay.
    func deregister(service id: String) throws(Rejection) -> Decoded {
        let asked = try idQuery(.service(id), .deregister)
        return .lookup(.id(asked)) { found, batch throws(Rejection) in
            if found.instance == nil { try Self.checkAbsent(.service(id), found) }
            var cancellation = Cancellation(key: batch.store(found.instance?.key.packed ?? []))
            cancellation.tombstones = IDTombstone.keys(
                of: asked, in: rule.addresses == .unique ? nil : caller.zone,
                scopes: found.hasSiblings ? [] : found.scopes)
            return .operation(.cancel(cancellation))
        }
    }

    func setMaintenance(of id: String) throws(Rejection) -> Decoded {
        try setMaintenance(of: id, reason: try maintenanceReason(), ifUnknown: 404)
    }

    /// Nil if the maintenance is to end.
    func maintenanceReason() throws(Rejection) -> String? {
        guard query.text("enable") != nil else { throw Rejection("Missing value for enable") }
        let reason = query.text("reason") ?? "Maintenance mode is enabled, without a reason"
        return try query.flag("enable") ? ConsulCheck.shortened(reason) : nil
    }

    private func setMaintenance(of id: String, reason: String?, ifUnknown status: Int)
        throws(Rejection) -> Decoded
    {
        let missed = Self.missed(status, Self.unknown(service: id))
        return try find(.service(id), to: .update, orElse: missed) { instance, found, _ in
            let action = Write.operatorAction(.maintenance, reason, for: instance)
            let twin = reason == nil ? nil : found.elsewhere.first
            return .writes(action, then: [], ending: twin.map(Self.stillInTraffic))
        }
    }

    /// The service in the other zone may be the same one, or that of another machine.
    static func stillInTraffic(_ twin: Instance) -> Rejection {
        Rejection(
            "the maintenance applies in one zone, but the zone "
                + "\(String(decoding: twin.zone, as: UTF8.self)) has a service with the same ID "
                + "and address, which is not affected: set consul.addresses to \"unique\" if that "
                + "is the same machine, or else to \"overlapping\"")
    }

    // MARK: Checks

    /// Consul 1.8 answers 500 for an unknown check. Clients that register again at all do so then.
    func report(_ state: Health.State, of id: String, output: String?) throws(Rejection) -> Decoded
    {
        let report = ConsulCheck.Report(state, output: output ?? query.text("note"))
        let asked = try idQuery(.ttl(id), .heartbeat)
        // A heartbeat does not wait until the node is ready: the refusal is what fills it.
        return .lookup(.id(asked)) { found, batch in
            guard let instance = found.instance, let index = instance.index(ofCheck: asked.id)
            else {
                if !found.isComplete || found.isWithheld {
                    context.refusedProviders.note(caller.program, at: Clocks.now.monotonic)
                }
                return .text(
                    500,
                    "CheckID \"\(Message.quote(id))\" does not have associated TTL, for this caller"
                )
            }
            // A report that `forward` has kept for longer than its TTL proves no life.
            if state != .critical, caller.age > instance.declared.checks[index].interval {
                return .text(200, "")
            }
            let own = Self.take(report, for: asked, of: instance, found, &batch)
            guard state == .passing, !found.namesakes.isEmpty else { return own }
            var renewals: [Renewal] = []
            for other in found.namesakes where other.index(ofCheck: asked.id) != nil {
                renewals.append(Self.renewal(asked, other, &batch))
            }
            return .renewing(renewals, own)
        }
    }

    private static func renewal(_ asked: IDQuery, _ instance: Instance, _ batch: inout Batch)
        -> Renewal
    {
        var renewal = Renewal(key: batch.store(instance.key.packed))
        renewal.check = instance.index(ofCheck: asked.id).map { UInt8($0) }
        return renewal
    }

    /// A report that changes nothing is a renewal, which needs no right.
    private static func take(
        _ report: ConsulCheck.Report, for asked: IDQuery, of instance: Instance,
        _ found: LookupResult, _ batch: inout Batch
    ) -> Decoded {
        let renewal = renewal(asked, instance, &batch)
        let renewed = Decoded.operation(.renew(renewal))
        if report == .passing, instance.content.value(for: ConsulCheckRules.reportsKey) == nil {
            return renewed
        }
        var checks = ConsulCheckRules(of: instance)
        guard
            let index = checks.all.firstIndex(where: { $0.position == renewal.check.map(Int.init) })
        else { return renewed }
        let old = checks.all[index].report ?? .passing
        let isPass = report.status == ConsulCheck.Report.passing.status
        let isOptional = report.status == old.status || (isPass && !found.namesakes.isEmpty)
        guard found.isWritable || !isOptional,
            let next = report.following(old, at: found.wall.milliseconds / 1_000)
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
        let id = try body.name(body.has("ID") ? "ID" : "CheckID")
        let check = try ConsulCheck(body, id: id ?? name).aged(by: caller.age)
        guard let service = try body.name("ServiceID") else {
            return try register(ofMachine: check)
        }
        return try find(
            .service(service), to: .update,
            orElse: Self.missed(500, "ServiceID \"\(Message.quote(service))\" does not exist")
        ) { instance, _, _ throws(Rejection) in
            var checks = ConsulCheckRules(of: instance)
            checks.add(check)
            return .operation(.register(try checks.amendment(of: instance, context)))
        }
    }

    /// To Consul a maintenance is one of the checks.
    func deregister(check id: String) throws(Rejection) -> Decoded {
        if id.hasPrefix(ListedCheck.serviceMaintenancePrefix) {
            let service = id.dropFirst(ListedCheck.serviceMaintenancePrefix.count)
            return try setMaintenance(of: String(service), reason: nil, ifUnknown: 200)
        }
        let removal: Step = { instance, _, _ throws(Rejection) in
            if instance.key.isOfMachine { return .writes(.cancel(instance.key), then: []) }
            var checks = ConsulCheckRules(of: instance)
            checks.remove(id)
            return .operation(.register(try checks.amendment(of: instance, context)))
        }
        return try find(
            .ttl(id), to: .removeCheck,
            orElse: { _ throws(Rejection) in
                try find(.check(id), to: .removeCheck, orElse: Self.missed(200, ""), then: removal)
            }, then: removal)
    }
}
