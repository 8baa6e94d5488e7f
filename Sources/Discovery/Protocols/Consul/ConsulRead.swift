internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// A query for a list: what it asks the node, and how the outcome is to be listed.
struct ConsulRead {
    private var list: ConsulList
    /// Nil: the whole catalog.
    private let app: AppKey?
    private let index: Int64
    private var hold: TimeSpan
    private let isOwnZone: Bool
    /// See `ProtocolContext.refusedProviders`.
    private let isOfProvider: Bool

    /// The other apps that the tag and the name may mean, each with the rest of the tag.
    /// consul-template reads `demo.hello` as the tag `demo` of the service `hello`.
    private var dottedNames: [(app: AppKey, name: String, tag: String)] = []

    static let tagsMax = 32
    private static let dottedNamesMax = 4
    /// A wait follows one app. While the query may come to mean another, it ends so soon.
    private static let undecidedHold = 5 * TimeSpan.second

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
        isOfProvider =
            kind == .services && index == 0
            ? context.refusedProviders.take(caller.program, at: Clocks.now.monotonic) : false
        if app == nil, isOwnZone, list.name == caller.node.name { list.agent = caller.node }
        try narrow(by: query, state: path.text("state"))
    }

    private mutating func narrow(by query: Parameters, state: String?) throws(Rejection) {
        let (tags, pairs) = (query.texts("tag"), query.texts("node-meta"))
        guard max(tags.count, pairs.count) <= Self.tagsMax else {
            throw Rejection("tag and node-meta may each be given at most \(Self.tagsMax) times")
        }
        list.tags = Set(tags.map { $0.lowercased() })
        if tags.count == 1, app != nil, list.kind != .keys { findDottedNames(tags[0]) }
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

    private mutating func findDottedNames(_ tag: String) {
        let labels = tag.split(separator: ".", omittingEmptySubsequences: false)
        for start in labels.indices.suffix(Self.dottedNamesMax).reversed() {
            let name = (labels[start...] + [list.name[...]]).joined(separator: ".")
            guard !labels[start].isEmpty, let app = AppKey(env: list.env, appid: Array(name.utf8))
            else { return }
            dottedNames.append((app, name, labels[..<start].joined(separator: ".")))
        }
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
        guard let app else { return read(catalog, &batch, encoders) }
        let isOwn = list.name.lowercased() == ConsulEntry.ownName
        let absent = isOwn ? AppKey(env: list.env, appid: Node.nodesAppID) ?? app : app
        if isOwn || dottedNames.isEmpty { return read(app, absent: absent, encoders) }
        return .lookup(.app(dottedNames.map(\.app) + [app])) { found, batch in
            guard let dotted = reading(as: found.app ?? found.lastAdmitted) else {
                var plain = self
                if found.app == nil { plain.hold = min(hold, Self.undecidedHold) }
                return plain.read(found, absent: app, &batch, encoders)
            }
            let meant = found.app ?? found.lastAdmitted ?? app
            // An app that merely has the last label as its name must not empty a template.
            return .lookup(.instances(of: app)) { named, batch in
                named.instances.contains(where: list.hasTags)
                    ? read(app, absent: app, encoders)
                    : dotted.read(found, absent: meant, &batch, encoders)
            }
        }
    }

    /// The query as it applies to one of `dottedNames`; nil for any other app. Names of different
    /// lengths tell the candidates apart in any spelling.
    private func reading(as app: AppKey?) -> ConsulRead? {
        guard let dotted = dottedNames.first(where: { $0.app.packed.count == app?.packed.count })
        else { return nil }
        var read = self
        read.list.name = dotted.name
        read.list.tags = dotted.tag.isEmpty ? [] : [dotted.tag.lowercased()]
        read.hold = min(hold, Self.undecidedHold)
        return read
    }

    private var catalog: Watched {
        .catalog(env: list.env, needsAllInstances: list.kind != .services)
    }

    private func read(_ app: AppKey, absent: AppKey, _ encoders: EncoderPool) -> Decoded {
        .lookup(.app([app])) { found, batch in read(found, absent: absent, &batch, encoders) }
    }

    private func read(
        _ found: LookupResult, absent: AppKey, _ batch: inout Batch, _ encoders: EncoderPool
    ) -> Decoded {
        // Only a wait on the whole env follows several apps as one.
        found.spellings.isEmpty
            ? read(.app(found.app ?? absent), &batch, encoders)
            : read(catalog, &batch, encoders)
    }

    private func read(_ watched: Watched, _ batch: inout Batch, _ encoders: EncoderPool) -> Decoded
    {
        if index == 0 {
            var query = watched.query(hold: hold, in: &batch)
            if isOfProvider { query.reader = .provider }
            return .operation(.query(query), encoders.shared(list))
        }
        if list.kind == .keys {
            // No key ever exists, so the query is held whatever its index. Spring takes no new
            // index from a 404, and would ask without a pause after a node's restart.
            let wait = ContentHashWait(known: nil, hold: hold)
            return .blocking(watched, wait, encoders.shared(list))
        }
        let wait = ConsulWait(ConsulIndex(index), hold: hold, namesZone: list.isOnlyZone)
        return .blocking(watched, wait, encoders.shared(list))
    }

    /// Clients begin with 0 or 1. Neither names a list.
    private static func index(_ query: Parameters) throws(Rejection) -> Int64 {
        let text = query.text("index") ?? "0"
        guard let index = UInt64(text) else {
            throw Rejection("Invalid index: it must be a whole number, got \(Message.quote(text))")
        }
        return index == 1 ? 0 : Int64(min(index, ConsulIndex.limit))
    }
}
