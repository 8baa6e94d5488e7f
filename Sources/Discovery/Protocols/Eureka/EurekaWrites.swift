internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Decodes Eureka's writes. A new instance joins the zone that its metadata names, or else the zone
/// of the node, and stays there.
struct EurekaWrites {
    let context: ProtocolContext

    /// The app that the parameter `app` names.
    func app(_ path: Parameters) throws(Rejection) -> AppKey {
        try Parameters([("env", context.node.env), ("appid", path.text("app")?.lowercased() ?? "")])
            .app()
    }

    func register(
        _ path: Parameters, body: Span<UInt8>, caller: IPAddress? = nil, zone: String? = nil
    ) throws(Rejection)
        -> Decoded
    {
        let app = try app(path)
        let sent = try EurekaRegistration(
            body: body, app: path.text("app")?.lowercased() ?? "")
        var decoded = register(sent, in: app, caller: caller, zone: zone)
        if let alias = sent.alias {
            // A store or an export of 1.6 has such an instance under its alias.
            decoded = .lookup(.host(app, hostname: alias, isExact: true)) { found, _ in
                let hasID = found.instance?.content.value(for: EurekaRegistration.idKey) != nil
                let former = hasID ? found.instance?.key : nil
                return register(sent, in: app, caller: caller, zone: zone, replacing: former)
            }
        }
        if sent.warnings.isEmpty { return decoded }
        let name = Message.quote(path.text("app") ?? "")
        let mistakes = sent.warnings.prefix(3).joined(separator: " | ")
        return .logging("a likely mistake in a registration of \(name): \(mistakes)", decoded)
    }

    private func register(
        _ sent: EurekaRegistration, in app: AppKey, caller: IPAddress?, zone: String?,
        replacing former: InstanceKey? = nil
    ) -> Decoded {
        .lookup(.host(app, hostname: sent.id, zone: sent.zone ?? zone, isExact: true)) {
            found, batch throws(Rejection) in
            let old = found.instance
            // A registration that was overtaken by a later one.
            if let old, let held = EurekaRecord.dirtyTime(of: old), sent.dirtyTime ?? .max < held {
                return .renew(old, in: &batch)
            }
            let isForcedUp = (old.map(EurekaStatus.override) ?? sent.override) == .up
            var registration = Registration(
                key: try Self.key(of: found),
                content: try sent.content(
                    override: old == nil ? sent.override : nil, caller: caller, context),
                status: sent.status.overridden(by: isForcedUp ? .up : nil).native)
            if let former { registration.replaces = [former] }
            return .operation(.register(registration))
        }
    }

    /// A client whose data is newer is told 404, on which it registers. So is a client whose alias
    /// several instances have, because only its registration tells which is alive.
    func renew(_ path: Parameters, _ query: Parameters) throws(Rejection) -> Decoded {
        let dirtyTime = try query.number("lastDirtyTimestamp")
        // A heartbeat does not wait until the node is ready: its 404 is what fills the node.
        return .lookup(.host(try app(path), hostname: try path.name("id"))) { found, batch in
            // The 404 has no body, or clients of Spring Cloud 2021.0 would not register again.
            guard let instance = found.instance,
                dirtyTime <= EurekaRecord.dirtyTime(of: instance) ?? .max
            else { return .text(404, "") }
            return .renew(instance, in: &batch)
        }
    }

    /// One that finds nothing gets 404, but the node may keep it by name.
    func cancel(_ path: Parameters) throws(Rejection) -> Decoded {
        let (app, id) = (try app(path), try path.name("id"))
        return .lookup(.host(app, hostname: id)) { found, batch throws(Rejection) in
            try found.checkComplete()
            if id.isEmpty || found.isAmbiguous { return .text(404, "") }
            var cancellation = Cancellation(key: batch.store(try Self.key(of: found).packed))
            if found.hasUnreachablePeer {
                cancellation.tombstones = Array(found.absentKeys.dropFirst())
            }
            return .operation(.cancel(cancellation))
        }
    }

    /// As in Eureka, the status that an instance has by itself is not pinned. OUT_OF_SERVICE is:
    /// there, no registration undoes it.
    func setOverride(_ path: Parameters, _ query: Parameters, caller: IPAddress? = nil)
        throws(Rejection) -> Decoded
    {
        guard let override = try Self.status(in: query) else {
            throw Rejection(Message.wrong("value", "missing", mustBe: EurekaStatus.choice))
        }
        return try find(path) { instance, _ in
            let isPresent =
                override != .outOfService && EurekaStatus.override(of: instance) == nil
                && [EurekaStatus.own(of: instance), EurekaStatus(of: instance)] == [
                    override, override,
                ]
            // The end of an override is an operator action too, and wins over an override at an
            // unreachable peer. Only an instance knows its own `lastDirtyTimestamp`. Micronaut
            // sends none, and reports only its health. OUT_OF_SERVICE from its address is an
            // operator on that machine.
            let isOwn =
                query.text("lastDirtyTimestamp") != nil
                || (override != .outOfService && instance.runs(at: caller))
            return Self.overriding(instance, with: isPresent ? nil : override, isOwn: isOwn)
        }
    }

    /// The instance goes back to the status that its client has given it. `value` takes the place
    /// of that until the next registration, which other protocols may never send.
    func removeOverride(_ path: Parameters, _ query: Parameters) throws(Rejection) -> Decoded {
        let value = try Self.status(in: query)
        return try find(path) { instance, _ in
            guard let value, EurekaStatus.override(of: instance) != nil,
                value == .up || (instance.isEurekas && value != .unknown)
            else {
                return Self.overriding(instance, with: nil)
            }
            var entries = [OperatorActions.Kind.override.entry(nil)]
            if instance.isEurekas, value != EurekaStatus.own(of: instance) {
                entries.append(.init(EurekaRecord.statusKey, value == .up ? "" : value.rawValue))
            }
            let change = SetRequest.Change(
                key: instance.key,
                status: value.native == instance.clientStatus ? nil : value.native,
                metadata: .merged(entries))
            return .operation(.set(SetRequest(changes: [change])))
        }
    }

    private static func status(in query: Parameters) throws(Rejection) -> EurekaStatus? {
        guard let text = query.text("value") else { return nil }
        guard let status = EurekaStatus(rawValue: text) else {
            throw Rejection(
                Message.wrong("value", Message.quote(text), mustBe: EurekaStatus.choice))
        }
        return status
    }

    func mergeMetadata(_ path: Parameters, _ pairs: [(name: String, value: String)])
        throws(Rejection) -> Decoded
    {
        try EurekaRegistration.refuseReserved(pairs.map(\.name))
        return try find(path) { instance, _ in
            let entries = pairs.map { InstanceContent.Entry($0, $1) }
            return .operation(
                .set(SetRequest(changes: [.init(key: instance.key, metadata: .merged(entries))])))
        }
    }

    /// UP also sets the client's own status, until its next registration.
    private static func overriding(
        _ instance: Instance, with override: EurekaStatus?, isOwn: Bool = false
    ) -> Decoded {
        let own = instance.isEurekas ? EurekaStatus.own(of: instance).native : nil
        let status = override == .up ? .up : own
        var entries = [
            OperatorActions.Kind.override.entry(override.map { Array($0.rawValue.utf8) })
        ]
        if isOwn && override != nil
            || instance.content.text(for: OperatorActions.ownOverrideKey) != nil
        {
            entries.append(
                .init(OperatorActions.ownOverrideKey, isOwn ? override?.rawValue ?? "" : ""))
        }
        var change = SetRequest.Change(
            key: instance.key, status: status == instance.clientStatus ? nil : status,
            metadata: .merged(entries))
        change.isOwnReport = isOwn
        return .operation(.set(SetRequest(changes: [change])))
    }

    private static func key(of found: LookupResult) throws(Rejection) -> InstanceKey {
        guard let key = found.instance?.key ?? found.absentKeys.first else {
            throw Rejection("the instanceId is too long")
        }
        return key
    }

    private func find(_ path: Parameters, then step: @escaping (Instance, inout Batch) -> Decoded)
        throws(Rejection) -> Decoded
    {
        .lookup(.host(try app(path), hostname: try path.name("id"))) {
            found, batch throws(Rejection) in
            if let instance = found.instance { return step(instance, &batch) }
            try found.checkComplete()
            try found.checkNotElsewhere()
            return .text(404, "")
        }
    }
}

extension Instance {
    fileprivate var isEurekas: Bool { content.value(for: EurekaRecord.key) != nil }

    /// Whether the caller has an address that the instance has registered through this API.
    func runs(at caller: IPAddress?) -> Bool {
        guard let caller, let record = shown.decoded(EurekaRecord.self, for: EurekaRecord.key)
        else { return false }
        return [record.ipAddr, record.hostName].contains { IPAddress($0) == caller }
    }
}

/// Clients take exactly one status for a success: 204 for a registration, otherwise 200. A body
/// behind a heartbeat would be read as an instance, and Spring's WebClient fails on the type
/// `text/plain`.
struct EurekaWriteEncoder: ResponseEncoder {
    let success: Int

    func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
        switch outcome {
        case .done, .renewed: ResponseHead(status: success, contentType: ResponseHead.empty)
        default: StatusEncoder().encode(outcome, into: &body)
        }
    }
}
