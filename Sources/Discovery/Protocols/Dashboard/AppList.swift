internal import DiscoveryCore
internal import DiscoveryWire

/// The page that lists the apps of an env. Only the apps that are shown get their details.
struct AppList {
    private struct Row {
        let id: String
        let condition: AppCondition
        /// Nil for an app that lists no instance.
        var app: InspectedApp?
    }

    private static let foundMax = 3

    let query: PageQuery
    let census: AppCensus
    let view: EnvView

    var members: [String: JSONTree] {
        var search = TextSearch(query.search)
        let fitting = rows.filter { row in
            guard query.only.map({ count($0, in: row.app) > 0 }) ?? true else { return false }
            return search.matches(row.id) || row.app?.contains { search.matches($0) } == true
        }.sorted { ($0.condition, $0.id) < ($1.condition, $1.id) }
        return [
            "total": .count(fitting.count),
            "apps": .list(fitting.prefix(DashboardPages.rowsMax).map { tree(of: $0, &search) }),
        ]
    }

    private var rows: [Row] {
        var conditions = AppConditions(census, env: query.env).all
        let listed = view.apps.map { app in
            let id = String(decoding: app.key.packed[app.key.appid.range], as: UTF8.self)
            return Row(id: id, condition: conditions.removeValue(forKey: id) ?? .well, app: app)
        }
        return listed + conditions.map { Row(id: $0, condition: $1) }
    }

    private func count(_ mark: InstanceRow.Mark, in app: InspectedApp?) -> Int {
        app.map { view.count(mark, in: $0, overdueAfter: query.node.overdueAfter) } ?? 0
    }

    private func tree(of row: Row, _ search: inout TextSearch) -> JSONTree {
        let found =
            search.matches(row.id) ? nil : row.app?.examples(Self.foundMax) { search.matches($0) }
        let hostnames = (found ?? []).map {
            String(decoding: $0.key.packed[$0.key.hostname.range], as: UTF8.self)
        }
        return .record([
            "id": .text(row.id), "counts": .marks { count($0, in: row.app) },
            "zones": .tally(row.app?.zoneCounts ?? []),
            "versions": .tally(row.app?.versionCounts ?? []),
            "condition": .text(row.condition.name), "found": .texts(hostnames),
        ])
    }
}
