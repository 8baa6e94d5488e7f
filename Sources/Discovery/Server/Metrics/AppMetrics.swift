internal import DiscoveryCore
internal import DiscoveryWire

/// Writes `/metrics/apps`. The page has tens of thousands of lines, so it is written as bytes, and
/// not by `PrometheusText`.
struct AppMetrics {
    private struct Row {
        let figures: AppFigures
        /// Without the closing brace.
        let labels: [UInt8]
    }

    private var out: [UInt8] = []

    static func page(of census: AppCensus, appsMax: Int) -> [UInt8] {
        let chosen =
            census.apps.count <= appsMax
            ? Array(census.apps.indices)
            : PrefixQuota.choose(from: census.apps.map(\.app.path), room: appsMax)
        let rows = chosen.map { Row(figures: census.apps[$0], labels: labels(census.apps[$0].app)) }
            .sorted { $0.labels.lexicographicallyPrecedes($1.labels) }
        var page = AppMetrics()
        page.writeConsumers(rows, census.activeConsumers())
        page.writeInstances(rows)
        page.begin("discovery_apps_unlisted", help: "Apps that metrics.apps_max has left out.")
        page.out.append("discovery_apps_unlisted \(census.apps.count - rows.count)\n")
        return page.out
    }

    private mutating func writeConsumers(_ rows: [Row], _ counts: [AppKey: Int]) {
        let name = "discovery_app_consumers"
        begin(name, help: "Clients that have read the app at this node in the last 15 minutes.")
        for row in rows { add(name, row, "} ", counts[row.figures.app] ?? 0) }
    }

    private mutating func writeInstances(_ rows: [Row]) {
        let name = "discovery_app_instances"
        begin(name, help: "Instances by state. States other than serving are left out while 0.")
        let states = InstanceState.allCases.map { ($0, #",state="\#($0.name)"} "#) }
        for row in rows {
            for (state, end) in states where state == .serving || row.figures.states[state] > 0 {
                add(name, row, end, row.figures.states[state])
            }
        }
    }

    private mutating func begin(_ name: String, help: String) {
        out.append("# HELP \(name) \(help)\n# TYPE \(name) gauge\n")
    }

    private mutating func add(_ name: String, _ row: Row, _ end: String, _ value: Int) {
        out.append(name)
        out += row.labels
        out.append(end)
        out.append(String(value))
        out.append(UInt8(ascii: "\n"))
    }

    /// The names of apps are UTF-8 without control characters; see `KeyField`.
    private static func labels(_ app: AppKey) -> [UInt8] {
        var labels: [UInt8] = []
        labels.reserveCapacity(app.packed.count + 16)
        for (start, field) in [(#"{env=""#, app.env), (#",app=""#, app.appid)] {
            labels.append(start)
            for byte in app.packed[field.range] {
                if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\") { labels.append("\\") }
                labels.append(byte)
            }
            labels.append(UInt8(ascii: "\""))
        }
        return labels
    }
}
