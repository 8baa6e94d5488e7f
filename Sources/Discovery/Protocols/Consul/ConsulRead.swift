internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// A blocking query: what it asks the node, and how the outcome is to be listed.
struct ConsulRead {
    let list: ConsulList
    private let env: [UInt8]
    /// Nil: the whole catalog.
    private let app: AppKey?
    private let index: Int64
    private let hold: Int64

    /// Each would narrow a list. Left out in silence, it would send callers to the wrong instances.
    private static let refused = ["filter", "node-meta", "peer", "sameness-group"]
    static let tagsMax = 32

    init(_ kind: ConsulList.Kind, _ path: Parameters, _ query: Parameters, _ node: NodeSettings)
        throws(Rejection)
    {
        try Self.refuseFilters(query)
        let datacenter = try query.name("dc")
        env = try Self.env(try query.name("ns"), node)
        let name = try path.name("name")
        switch kind {
        case .state, .services, .nodes: app = nil
        // No key ever exists. The wait is on the nodes, which everybody may read.
        case .keys: app = AppKey(env: env, appid: Node.nodesAppID)
        case .health, .checks, .catalog:
            if name.isEmpty { throw Rejection("Missing service name") }
            app = AppKey(env: env, appid: name)
        }
        let tags = query.texts("tag").map { $0.lowercased() }
        if tags.count > Self.tagsMax { throw Rejection("at most \(Self.tagsMax) tags are allowed") }
        list = ConsulList(
            kind: kind, zone: datacenter.isEmpty ? Array(node.zone.utf8) : datacenter,
            isOnlyZone: !datacenter.isEmpty, tags: Set(tags),
            state: try Self.state(kind, path, query))
        (index, hold) = (try Self.index(query), try Self.hold(query))
    }

    static func refuseFilters(_ query: Parameters) throws(Rejection) {
        if let name = refused.first(where: { query.text($0) != nil }) {
            throw Rejection("the parameter \(name) is not supported; tag and passing are")
        }
        guard query.text("partition") ?? "default" == "default" else {
            throw Rejection("partitions are not supported")
        }
    }

    static func env(_ namespace: [UInt8], _ node: NodeSettings) throws(Rejection) -> [UInt8] {
        if namespace.elementsEqual("*".utf8) { throw Rejection("ns=* is not supported") }
        let isOwn = namespace.isEmpty || namespace.elementsEqual("default".utf8)
        return isOwn ? Array(node.env.utf8) : namespace
    }

    /// A read without an index is a wait that ends at once. So even an unknown service has an
    /// index.
    var decoded: Decoded {
        let wait = Query.Wait(hold: hold, options: [.emptyIsChange, .endsWithList])
        guard let app else {
            return .operation(
                .query(Query(.catalog(env: env, latest: index), wait: wait)), AnyEncoder(list))
        }
        return .lookup(.app([app])) { found, batch in
            let apps = batch.store(apps: [(found.app ?? app, index)])
            return .operation(.query(Query(.apps(apps, .anyStatus), wait: wait)), AnyEncoder(list))
        }
    }

    private static func state(_ kind: ConsulList.Kind, _ path: Parameters, _ query: Parameters)
        throws(Rejection) -> String?
    {
        if kind == .state { return path.text("state").flatMap { $0 == "any" ? nil : $0 } }
        guard kind == .health, try query.flag("passing") else { return nil }
        return Health.State.passing.name
    }

    /// Clients begin with 0 or 1. Neither names a list.
    private static func index(_ query: Parameters) throws(Rejection) -> Int64 {
        guard let index = UInt64(query.text("index") ?? "0") else {
            throw Rejection("Invalid index")
        }
        return index == 1 ? 0 : Int64(clamping: index)
    }

    /// The node's `polls.hold_seconds` is the limit.
    private static func hold(_ query: Parameters) throws(Rejection) -> Int64 {
        guard let text = query.text("wait") else { return .max }
        guard let wait = GoDuration.nanoseconds(text) else { throw Rejection("Invalid wait time") }
        return wait > 0 ? wait : .max
    }
}

extension Parameters {
    /// As Go reads a boolean. A parameter without a value is true.
    func flag(_ key: String) throws(Rejection) -> Bool {
        switch text(key)?.lowercased() {
        case nil: contains(key)
        case "1", "t", "true": true
        case "0", "f", "false": false
        default: throw Rejection("Invalid value for ?\(key)")
        }
    }
}
