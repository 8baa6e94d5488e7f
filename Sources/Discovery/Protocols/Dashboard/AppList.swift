internal import DiscoveryCore
internal import DiscoveryWire

/// The apps of an env, for the overview and the list of apps. Only the apps that are shown get
/// their details.
struct AppList {
    private struct Row {
        let key: AppKey
        let condition: AppCondition
        /// Nil for an app that lists no instance.
        var app: InspectedApp?

        var appid: ArraySlice<UInt8> { key.packed[key.appid.range] }
        var id: String { String(decoding: appid, as: UTF8.self) }
    }

    private static let foundMax = 3
    /// For the lists of the overview.
    private static let namedMax = 12

    private let query: PageQuery
    private let inspection: Inspection
    private let view: EnvView
    private let splitApps: Set<AppKey>
    /// The apps that have instances or consumers.
    private var rows: [Row] = []
    /// The apps that have lost their last instance, and that nobody reads at this node.
    private var retired: [Row] = []

    init(_ query: PageQuery, _ inspection: Inspection, _ view: EnvView) {
        self.query = query
        self.inspection = inspection
        self.view = view
        splitApps = Set(
            inspection.rules.entries.compactMap { $0.rule.split == nil ? nil : $0.subject.app })
        var conditions = Self.conditions(of: inspection.facts.apps, env: query.env)
        rows = view.apps.map { app in
            let isDegraded = app.count(of: .failing) + app.count(of: .unreachable) > 0
            let condition = conditions.removeValue(forKey: app.key)
            return Row(
                key: app.key, condition: condition ?? (isDegraded ? .degraded : .well), app: app)
        }
        let withoutInstances = conditions.map { Row(key: $0, condition: $1) }
        rows += withoutInstances.filter { $0.condition != .empty }
        retired = withoutInstances.filter { $0.condition == .empty }
    }

    /// An app that is out of traffic on purpose, and that nobody reads, is no outage.
    static func conditions(of troubled: AppCensus, env: [UInt8]) -> [AppKey: AppCondition] {
        if troubled.apps.isEmpty { return [:] }
        let consumers = troubled.activeConsumers()
        var conditions: [AppKey: AppCondition] = [:]
        for figures in troubled.apps {
            let app = figures.app
            guard app.packed[app.env.range].elementsEqual(env), !Node.isNodesApp(app.packed.span)
            else { continue }
            let (isRead, states) = (consumers[app] != nil, figures.states)
            let condition = figures.condition(hasConsumers: isRead)
            let hasFault = states[.failing] + states[.unreachable] + states[.unknown] > 0
            if condition != .down || hasFault || isRead { conditions[app] = condition }
        }
        return conditions
    }

    var overview: [String: JSONTree] {
        let troubled = sorted(rows.filter { $0.condition != .well })
        return [
            "apps": .count(rows.count),
            "troubled": .record([
                "apps": .list(troubled.prefix(Self.namedMax).map { tree(of: $0) }),
                "total": .count(troubled.count),
            ]),
            "empty": .record([
                "names": .texts(sorted(retired).prefix(Self.namedMax).map(\.id)),
                "total": .count(retired.count),
            ]),
        ]
    }

    var page: [String: JSONTree] {
        let search = TextSearch(query.search)
        let found = rows.filter { row in
            search.isEmpty || search.matches(row.id)
                || row.app?.contains { search.matches($0) } == true
        }
        let fitting = found.filter { row in query.only.map { count($0, in: row.app) > 0 } ?? true }
        let shown = sorted(fitting, firstIf: isExactlyFound).prefix(DashboardPages.rowsMax)
        return [
            "total": .count(fitting.count),
            // No count of overdue instances is kept, and this page must not read all instances.
            "filters": .marks { mark in
                mark == .overdue ? 0 : found.count { count(mark, in: $0.app) > 0 }
            },
            "apps": .list(shown.map { tree(of: $0, found: hostnames(in: $0, search)) }),
        ]
    }

    // MARK: Order

    private func sorted(_ rows: [Row], firstIf isFirst: (Row) -> Bool = { _ in false }) -> [Row] {
        let ranks = rows.map { (isFirst($0) ? 0 : 1, $0.condition, NaturalOrder($0.appid)) }
        return rows.indices.sorted { ranks[$0] < ranks[$1] }.map { rows[$0] }
    }

    /// A search for 10.0.0.1 also finds 10.0.0.10 to 10.0.0.199, which must not displace it.
    private func isExactlyFound(_ row: Row) -> Bool {
        if query.search.isEmpty { return false }
        return row.id == query.search
            || row.app?.first(1, onMachine: Array(query.search.utf8)).isEmpty == false
    }

    private func hostnames(in row: Row, _ search: TextSearch) -> [String] {
        guard let app = row.app, !search.matches(row.id) else { return [] }
        let exact = app.first(Self.foundMax, onMachine: Array(query.search.utf8))
        let found = exact.isEmpty ? app.first(Self.foundMax) { search.matches($0) } : exact
        return found.map { String(decoding: $0.key.packed[$0.key.hostname.range], as: UTF8.self) }
    }

    // MARK: Details

    private func count(_ mark: InstanceRow.Mark, in app: InspectedApp?) -> Int {
        app.map { view.count(mark, in: $0, overdueAfter: query.node.overdueAfter) } ?? 0
    }

    private func tree(of row: Row, found: [String] = []) -> JSONTree {
        .record([
            "id": .text(row.id), "counts": .marks { count($0, in: row.app) },
            "zones": .tally(row.app?.zoneCounts ?? []),
            "versions": .tally(row.app?.versionCounts ?? []),
            "condition": .text(row.condition.name), "found": .texts(found),
            "isSplit": .boolean(splitApps.contains(row.key)), "cause": .text(cause(of: row)),
        ])
    }

    /// Why one of the app's instances in the most urgent state is not serving.
    private func cause(of row: Row) -> String {
        guard let app = row.app,
            let state = InstanceState.allCases.filter({ app.count(of: $0) > 0 }).min(),
            state != .serving,
            let instance = app.first(1, where: { $0.state == state }).first
        else { return "" }
        let drain = inspection.drains.first { $0.key == instance.key }.map(API.Drain.init)
        let key = instance.key
        let hostname = String(decoding: key.packed[key.hostname.range], as: UTF8.self)
        let presence = API.Presence(instance)
        let cause = presence.critical?.reason ?? presence.causes(drain: drain?.reason).first
        return cause.map { "\(hostname): \($0)" } ?? ""
    }
}
