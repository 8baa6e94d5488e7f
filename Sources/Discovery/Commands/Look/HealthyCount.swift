internal import DiscoveryCore
internal import DiscoveryWire

/// The instances of one app, sorted into those that would take traffic without a split, and others.
struct HealthyCount {
    private(set) var healthy: [API.Instance] = []
    /// How many instances may count as soon as their checks have run.
    private(set) var uncheckedCount = 0
    private var others: [(instance: API.Instance, reason: String)] = []
    private var otherVersions: Set<String> = []
    private let table: InstanceTable

    private static let linesMax = 20

    /// `zone`, `version`: nil for any.
    init(of app: API.AppName, zone: String?, version: String?, at registry: RegistryConnection)
        throws(CommandFailure)
    {
        table = InstanceTable(try registry.listing(app.fields + [("zone", zone ?? "")]))
        // Asked after the list, so that no new instance counts. A bilibili node cannot tell.
        let response = try registry.askIfServed(.unchecked, app.fields)
        let unchecked = Set(try response?.data([API.Instance].self).map(\.key) ?? [])
        for (instance, standing) in table.rows {
            let own = String(decoding: instance.content?.effectiveVersion ?? [], as: UTF8.self)
            if own != version ?? own {
                otherVersions.insert(own)
            } else if let reason = Self.obstacle(of: instance, standing) {
                others.append((instance, reason))
            } else if unchecked.contains(instance.key) {
                others.append((instance, "unchecked: its checks have not passed yet"))
                uncheckedCount += 1
            } else {
                healthy.append(instance)
            }
        }
    }

    /// The state names only the first cause, and a split is no obstacle here.
    private static func obstacle(of instance: API.Instance, _ standing: API.NotServing) -> String? {
        let isExcluded = standing.state == InstanceState.excluded.name
        let isAlive = standing.liveness == Liveness.healthy.name
        if isAlive, standing.causes.allSatisfy({ $0 == Cause.split.name }) { return nil }
        let state = isExcluded ? (isAlive ? InstanceState.waiting : .unknown).name : standing.state
        let cause = InstanceTable.cause(of: instance, standing)
        return cause.isEmpty ? state : "\(state): \(cause)"
    }

    /// Such as "2 serving, 1 excluded".
    var text: String {
        let excluded = healthy.count { !$0.isUp }
        return "\(healthy.count - excluded) serving"
            + (excluded > 0 ? ", \(excluded) excluded" : "")
    }

    var explanation: [String] {
        var lines = others.prefix(Self.linesMax).map {
            Message.shown("\($0.key.hostname) in \($0.key.zone) is \($1)")
        }
        if others.count > Self.linesMax { lines.append("and \(others.count - Self.linesMax) more") }
        if others.isEmpty { lines.append("there is no other instance to wait for") }
        let versions = otherVersions.sorted().prefix(8).map { $0.isEmpty ? "(none)" : $0 }
        if !versions.isEmpty {
            lines.append(Message.shown("other versions: \(versions.joined(separator: ", "))"))
        }
        return lines
    }

    var tree: JSONTree {
        let rest = others.map { table.annotating($0.tree).adding(["reason": .text($1)]) }
        return .record(["healthy": table.annotating(healthy.tree), "not_healthy": .list(rest)])
    }
}
