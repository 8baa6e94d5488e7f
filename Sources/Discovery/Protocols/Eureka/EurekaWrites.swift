internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Decodes Eureka's writes. They name no zone, so an instance stays in that of the node where it
/// registered first.
struct EurekaWrites {
    let context: ProtocolContext

    /// The app that the parameter `app` names.
    func app(_ path: Parameters) throws(Rejection) -> AppKey {
        try Parameters([("env", context.node.env), ("appid", path.text("app")?.lowercased() ?? "")])
            .app()
    }

    func register(_ path: Parameters, body: Span<UInt8>) throws(Rejection) -> Decoded {
        let app = try app(path)
        let sent = try EurekaRegistration(body: body, app: path.text("app")?.lowercased() ?? "")
        return .lookup(.host(app, hostname: sent.id)) { found, batch throws(Rejection) in
            let old = found.instance
            // A register that was overtaken by a later one.
            if let old, let held = EurekaRecord.dirtyTime(of: old), sent.dirtyTime ?? .max < held {
                return .renew(old, in: &batch)
            }
            let isForcedUp = (old.map(EurekaStatus.override) ?? sent.override) == .up
            let registration = Registration(
                key: try Self.key(of: found),
                content: try sent.content(override: old == nil ? sent.override : nil, context),
                status: sent.status.overridden(by: isForcedUp ? .up : nil).native)
            return .operation(.register(registration))
        }
    }

    /// A client whose data is newer is told 404, on which it registers.
    func renew(_ path: Parameters, _ query: Parameters) throws(Rejection) -> Decoded {
        let dirtyTime = try query.number("lastDirtyTimestamp")
        // A heartbeat does not wait until the node is ready: its 404 is what fills the node.
        return .lookup(.host(try app(path), hostname: try path.name("id"))) { found, batch in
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
            if id.isEmpty { return .text(404, "") }
            var cancellation = Cancellation(key: batch.store(try Self.key(of: found).packed))
            if found.missesPeer { cancellation.tombstones = Array(found.absentKeys.dropFirst()) }
            return .operation(.cancel(cancellation))
        }
    }

    func setOverride(_ path: Parameters, _ query: Parameters) throws(Rejection) -> Decoded {
        guard let override = query.text("value").flatMap(EurekaStatus.init) else {
            let names = EurekaStatus.allCases.map(\.rawValue).joined(separator: ", ")
            throw Rejection("value must be one of \(names)")
        }
        return try find(path) { instance, _ in Self.overriding(instance, with: override) }
    }

    /// The instance goes back to the status that its client has given it.
    func removeOverride(_ path: Parameters) throws(Rejection) -> Decoded {
        try find(path) { instance, _ in Self.overriding(instance, with: nil) }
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

    /// UP also sets the client's own status, until its next register.
    private static func overriding(_ instance: Instance, with override: EurekaStatus?) -> Decoded {
        let isEurekas = instance.content.value(for: EurekaRecord.key) != nil
        let own = isEurekas ? EurekaStatus.own(of: instance).native : nil
        let status = override == .up ? .up : own
        return .order(
            .override, override?.rawValue, for: instance,
            status: status == instance.clientStatus ? nil : status)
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

/// Clients take exactly one status for a success: 204 for a register, otherwise 200. A body behind
/// a heartbeat would be read as an instance.
struct EurekaWriteEncoder: ResponseEncoder {
    let success: Int

    func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
        switch outcome {
        case .done, .renewed: ResponseHead(status: success, contentType: ResponseHead.text)
        default: StatusEncoder().encode(outcome, into: &body)
        }
    }
}
