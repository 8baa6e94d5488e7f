internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// What an agent says of its own services. Only the caller's are listed, because scripts remove all
/// that an agent lists. Providers register what is missing here, so a node that is not ready says
/// what it has.
extension ConsulAgent {
    private var scope: AgentList.Scope {
        AgentList.Scope(
            node: caller.node, zone: caller.zone, includesOtherZones: rule.addresses != .overlapping
        )
    }

    func listServices() throws(Rejection) -> Decoded {
        try list(.services(of: scope, try caller.query.filter(for: Selectors.service)))
    }

    func listChecks() throws(Rejection) -> Decoded {
        try list(.checks(of: scope, try caller.query.filter(for: Selectors.check)))
    }

    private func list(_ list: AgentList) throws(Rejection) -> Decoded {
        var query = Query(.catalog(env: try caller.env()))
        query.reader = .provider
        return .operation(.query(query), AnyEncoder(list))
    }

    func read(service id: String) throws(Rejection) -> Decoded {
        let (hash, hold) = (
            caller.query.text("hash").flatMap { UInt64($0, radix: 16) }, try caller.hold
        )
        return try find(
            .service(id), to: .other, orElse: { _ in .text(404, Self.unknown(service: id)) }
        ) {
            instance, _, _ in
            let wait = ContentHashWait(known: hash ?? .zero, hold: hash == nil ? .zero : hold)
            return .blocking(
                .app(instance.key.app), wait, AnyEncoder(AgentList.service(instance.key)))
        }
    }

    func health(ofService id: String, isText: Bool) throws(Rejection) -> Decoded {
        let missing = Response(
            ResponseHead(
                status: 404, contentType: isText ? ResponseHead.text : ConsulList.contentType),
            SharedBody(isText ? Array(Self.unknown(service: id).utf8) : ServiceHealth.unknown.bytes)
        )
        return try find(.service(id), to: .other, orElse: { _ in .response(missing) }) {
            instance, _, batch in
            let list = AgentList.health(ofService: instance.key, scope, isText: isText)
            return .operation(
                .query(Watched.app(instance.key.app).query(hold: .zero, in: &batch)),
                AnyEncoder(list))
        }
    }

    func health(ofName name: [UInt8], isText: Bool) throws(Rejection) -> Decoded {
        guard !name.isEmpty, let app = AppKey(env: try caller.env(), appid: name) else {
            throw Rejection("Missing service name")
        }
        return .lookup(.app([app])) { found, batch in
            let query = Watched.app(found.app ?? app).query(hold: .zero, in: &batch)
            return .operation(
                .query(query), AnyEncoder(AgentList.healthOfName(scope, isText: isText)))
        }
    }
}
