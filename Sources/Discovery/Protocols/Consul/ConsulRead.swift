internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// A query for a list: what it asks the node, and how the outcome is to be listed.
struct ConsulRead {
    private var list: ConsulList
    /// Nil: the whole catalog.
    private let app: AppKey?
    private let index: Int64
    private let hold: TimeSpan
    private let isOwnZone: Bool

    static let tagsMax = 32

    init(_ kind: ConsulList.Kind, _ path: Parameters, _ caller: ConsulCaller, isForConnect: Bool)
        throws(Rejection)
    {
        let (query, context) = (caller.query, caller.context)
        let (datacenter, name) = (try query.name("dc"), try path.name("name"))
        list = ConsulList(
            kind: kind, versions: context.versions,
            zone: datacenter.isEmpty ? caller.zone : datacenter,
            isOnlyZone: !datacenter.isEmpty)
        (list.env, list.name) = (try caller.env(), path.text("name") ?? "")
        list.isForConnect = isForConnect
        switch kind {
        case .state, .services, .nodes: app = nil
        case .nodeChecks, .nodeMap, .nodeList:
            if name.isEmpty { throw Rejection("Missing node name") }
            app = nil
        // No key ever exists. The wait is on the nodes, which everybody may read.
        case .keys: app = AppKey(env: list.env, appid: Node.nodesAppID)
        case .health, .checks, .catalog:
            if name.isEmpty { throw Rejection("Missing service name") }
            app = AppKey(env: list.env, appid: name)
        }
        (index, hold) = (try Self.index(query), try caller.hold)
        isOwnZone = list.zone == caller.zone
        if app == nil, isOwnZone, list.name == caller.node.name { list.agent = caller.node }
        try narrow(by: query, state: path.text("state"))
    }

    private mutating func narrow(by query: Parameters, state: String?) throws(Rejection) {
        let (tags, pairs) = (query.texts("tag"), query.texts("node-meta"))
        guard max(tags.count, pairs.count) <= Self.tagsMax else {
            throw Rejection("tag and node-meta may each be given at most \(Self.tagsMax) times")
        }
        list.tags = Set(tags.map { $0.lowercased() })
        list.nodeMeta = pairs.map { pair in
            let key = pair.prefix { $0 != ":" }
            return [String(key), String(pair[key.endIndex...].dropFirst())]
        }
        list.isForPeer = query.text("peer") != nil
        list.state = state == "any" ? nil : state
        if list.kind == .health, try query.flag("passing") {
            list.state = Health.State.passing.name
        }
        let selectors =
            switch list.kind {
            case .health: Selectors.health
            case .checks, .state, .nodeChecks: Selectors.check
            case .catalog, .services: Selectors.catalog
            case .nodes, .keys: Selectors.node
            case .nodeMap, .nodeList: Selectors.service
            }
        list.filter = try query.filter(for: selectors)
    }

    func decoded(_ batch: inout Batch, _ encoders: EncoderPool) -> Decoded {
        // A client that has a list must hear when the last instance of a zone without nodes goes.
        if isOwnZone || index > 0 { return resolved(&batch, encoders) }
        return .lookup(.node) { found, batch in
            var read = self
            read.list.isZoneUnknown = !found.zones.contains { $0.utf8.elementsEqual(list.zone) }
            return read.resolved(&batch, encoders)
        }
    }

    private func resolved(_ batch: inout Batch, _ encoders: EncoderPool) -> Decoded {
        guard let app else { return read(.catalog(env: list.env), &batch, encoders) }
        let isOwn = list.name.lowercased() == ConsulEntry.ownName
        let absent = isOwn ? AppKey(env: list.env, appid: Node.nodesAppID) ?? app : app
        return .lookup(.app([app])) { found, batch in
            // Only a wait on the whole env follows several apps as one.
            found.spellings.isEmpty
                ? read(.app(found.app ?? absent), &batch, encoders)
                : read(.catalog(env: list.env), &batch, encoders)
        }
    }

    private func read(_ watched: Watched, _ batch: inout Batch, _ encoders: EncoderPool) -> Decoded
    {
        if index == 0 {
            return .operation(.query(watched.query(hold: hold, in: &batch)), encoders.shared(list))
        }
        if index >= ConsulIndex.limit {
            return .blocking(
                watched, TimestampWait(known: index, hold: hold), encoders.shared(list))
        }
        let wait = ConsulWait(ConsulIndex(index), hold: hold, namesZone: list.isOnlyZone)
        return .blocking(watched, wait, encoders.shared(list))
    }

    /// Clients begin with 0 or 1. Neither names a list.
    private static func index(_ query: Parameters) throws(Rejection) -> Int64 {
        let text = query.text("index") ?? "0"
        // So LuaJIT prints an index of release 1.1.
        if text.hasSuffix("e+18"), Double(text) != nil { return 0 }
        guard let index = UInt64(text) else {
            throw Rejection("Invalid index: it must be a whole number, got \(Message.quote(text))")
        }
        return index == 1 ? 0 : Int64(clamping: index)
    }
}
