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
    private static let tagsMax = 32

    init(_ kind: ConsulList.Kind, _ path: Parameters, _ query: Parameters, _ node: NodeSettings)
        throws(Rejection)
    {
        if let name = Self.refused.first(where: { query.text($0) != nil }) {
            throw Rejection("the parameter \(name) is not supported; tag and passing are")
        }
        let (namespace, datacenter) = (try query.name("ns"), try query.name("dc"))
        guard !namespace.elementsEqual("*".utf8), query.text("partition") ?? "default" == "default"
        else { throw Rejection("ns=* and partitions are not supported") }
        let isOwnEnv = namespace.isEmpty || namespace.elementsEqual("default".utf8)
        env = isOwnEnv ? Array(node.env.utf8) : namespace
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

    /// A read without an index is a wait that ends at once. So even an unknown service has an
    /// index.
    func query(in batch: inout Batch) -> Query {
        let wait = Query.Wait(hold: hold, options: [.emptyIsChange, .endsWithList])
        guard let app else { return Query(.catalog(env: env, latest: index), wait: wait) }
        let all = InstanceStatus.up.mask | InstanceStatus.waiting.mask
        let apps = batch.store(apps: [(app, index)])
        return Query(.apps(apps, Query.Filter(statuses: all)), wait: wait)
    }

    private static func state(_ kind: ConsulList.Kind, _ path: Parameters, _ query: Parameters)
        throws(Rejection) -> String?
    {
        if kind == .state { return path.text("state").flatMap { $0 == "any" ? nil : $0 } }
        guard kind == .health, query.contains("passing") else { return nil }
        switch query.text("passing")?.lowercased() {
        case nil, "1", "t", "true": return Health.State.passing.name
        case "0", "f", "false": return nil
        default: throw Rejection("Invalid value for ?passing")
        }
    }

    /// Clients begin with 0 or 1. Neither names a list.
    private static func index(_ query: Parameters) throws(Rejection) -> Int64 {
        guard let index = UInt64(query.text("index") ?? "0") else {
            throw Rejection("Invalid index")
        }
        return index == 1 ? 0 : Int64(clamping: index)
    }

    /// Go's durations may have fractions. The node's `polls.hold_seconds` is the limit.
    private static func hold(_ query: Parameters) throws(Rejection) -> Int64 {
        guard var rest = query.text("wait")?[...], rest != "0" else { return .max }
        let units: [Substring: Double] = [
            "ns": 1, "us": 1e3, "µs": 1e3, "ms": 1e6, "s": 1e9, "m": 6e10, "h": 36e11,
        ]
        var nanoseconds = 0.0
        while !rest.isEmpty {
            let number = rest.prefix { $0.isASCII && ($0.isNumber || $0 == ".") }
            let unit = rest[number.endIndex...].prefix { !$0.isNumber && $0 != "." }
            guard let count = Double(number), let scale = units[unit] else {
                throw Rejection("Invalid wait time")
            }
            (nanoseconds, rest) = (nanoseconds + count * scale, rest[unit.endIndex...])
        }
        return nanoseconds > 0 && nanoseconds < 1e18 ? Int64(nanoseconds) : .max
    }
}
