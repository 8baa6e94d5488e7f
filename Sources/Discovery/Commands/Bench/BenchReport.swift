internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire

/// With 32 steps in a doubling, a percentile is at most 3 % too high.
typealias BenchHistogram = Histogram<706>

/// The figures and the verdict of a load test, as text and as JSON.
struct BenchReport {
    /// One condition for the verdict "pass".
    struct Criterion {
        let name: String
        let measured: String
        let limit: String
        /// Nil if the condition is met.
        var finding: CommandFailure?
    }

    let env: String
    let plan: LoadPlan
    var nodes: [TestedNode]
    var latencies: [(name: String, times: BenchHistogram)] = []
    var wake: (polls: Int, time: TimeSpan)?
    var busyPercent = 0
    var criteria: [Criterion] = []
    private var rates: [(name: String, count: Int, perSecond: Int)] = []

    private static let percentiles: [(name: String, permille: UInt64)] = [
        ("p50", 500), ("p90", 900), ("p99", 990), ("p99.9", 999), ("max", 1_000),
    ]
    /// What the rows measure, by their names in JSON.
    static let titles = [
        "heartbeat": "heartbeat to its response", "change": "change to a consumer",
        "polls": "responses to polls", "replacements": "instances replaced",
    ]

    init(env: String, _ plan: LoadPlan, nodes: [ServerAddress]) {
        (self.env, self.plan, self.nodes) = (env, plan, nodes.map { TestedNode(address: $0) })
    }

    mutating func add(_ name: String, _ count: Int, in time: TimeSpan) {
        rates.append((name, count, Int((Double(count) * 1e9 / Double(time.nanoseconds)).rounded())))
    }

    /// Adds the criterion that something never happens. `finding` is needed only if it has.
    mutating func forbid(_ name: String, count: Int, _ finding: @autoclosure () -> CommandFailure) {
        criteria.append(
            Criterion(
                name: name, measured: "\(count)", limit: "0", finding: count > 0 ? finding() : nil))
    }

    private var findings: [CommandFailure] { criteria.compactMap(\.finding) }

    /// A proven failure outweighs "could not tell".
    var exitCode: Int32 { findings.map(\.exitCode.rawValue).min() ?? 0 }

    private static func verdict(for exitCode: Int32) -> String {
        exitCode == 0 ? "pass" : exitCode < 3 ? "fail" : "could not tell"
    }

    private var verdict: String { Self.verdict(for: exitCode) }

    private var criterionRows: [[String]] {
        criteria.map {
            [$0.name, $0.measured, $0.limit, Self.verdict(for: $0.finding?.exitCode.rawValue ?? 0)]
        }
    }

    private var reasons: [String] {
        findings.map { $0.description.isEmpty ? "the run was interrupted" : $0.description }
    }

    var tree: JSONTree {
        var members: [String: JSONTree] = [
            "env": .text(env), "verdict": .text(verdict), "reasons": .texts(reasons),
            "generator_busy_percent": .count(busyPercent), "load": .text(plan.summary),
            "nodes": .list(nodes.map(\.tree)),
        ]
        let columns = ["name", "measured", "limit", "result"]
        members["criteria"] = criterionRows.map { JSONMap(Array(zip(columns, $0))) }.tree
        func microseconds(_ time: TimeSpan) -> JSONTree { .integer(time.nanoseconds / 1_000) }
        for (name, count, rate) in rates {
            members[name] = .record(["count": .count(count), "per_second": .count(rate)])
        }
        for (name, times) in latencies {
            let figures = Self.percentiles.map { ($0.name, microseconds(times[$0.permille])) }
            members["\(name)_microseconds"] = .record(Dictionary(uniqueKeysWithValues: figures))
        }
        members["wake"] = wake.map {
            .record(["polls": .count($0.polls), "microseconds": microseconds($0.time)])
        }
        return .record(members)
    }

    func lines(hasHistogram: Bool) -> [String] {
        let names = nodes.map { node in "\(node.address)" + (node.release.map { " (\($0))" } ?? "")
        }
        var parts = [["nodes: \(names.joined(separator: ", "))", "load: \(plan.summary)"]]
        func add(_ head: [String], _ rows: [[String]]) {
            var table = TextTable(head)
            for row in rows { table.add(row) }
            if !rows.isEmpty { parts.append(table.lines) }
        }
        add(
            ["TRAFFIC", "COUNT", "PER SECOND"],
            rates.map { [Self.titles[$0.name] ?? $0.name, "\($0.count)", "\($0.perSecond)"] })
        add(
            ["TIME FROM"] + Self.percentiles.map { $0.name.uppercased() },
            latencies.map { name, times in
                [Self.titles[name] ?? name] + Self.percentiles.map { times[$0.permille].shown }
            })
        if hasHistogram, let (name, times) = latencies.first {
            parts.append(Self.bars(name, times))
        }
        if let (polls, time) = wake { parts.append(["\(polls) held polls woke in \(time.shown)"]) }
        add(["NODE", "RESOURCE", "USED", "LIMIT", "HEADROOM"], nodes.flatMap(\.rows))
        add(
            ["NODE", "SEVERITY", "PROBLEM"],
            nodes.flatMap { node in node.problems.map { ["\(node.address)", $0.severity, $0.text] }
            })
        add(["CRITERION", "MEASURED", "LIMIT", "RESULT"], criterionRows)
        parts.append(["verdict: \(verdict)"] + reasons.map { "  \($0)" })
        return Array(parts.joined(separator: [""]))
    }

    /// One bar for each doubling.
    private static func bars(_ name: String, _ times: BenchHistogram) -> [String] {
        var table = TextTable("\(name.uppercased()) UP TO", "COUNT", "")
        var below: UInt64 = 0
        for (index, (bound, count)) in times.cumulative.enumerated()
        where index % 32 == 0 && count > 0 && below < times.count {
            let share = Double(count - below) / Double(times.count)
            let width = Int((40 * share).rounded(.up))
            let time = TimeSpan(nanoseconds: Int64(bound))
            table.add(time.shown, "\(count - below)", String(repeating: "█", count: width))
            below = count
        }
        return table.lines
    }
}

extension BenchHistogram {
    subscript(permille: UInt64) -> TimeSpan {
        TimeSpan(nanoseconds: Int64(nanoseconds(atPermille: permille)))
    }
}

extension TimeSpan {
    /// Like `85 µs` or `12.3 ms`.
    var shown: String {
        let microseconds = nanoseconds / 1_000
        if microseconds < 1_000 { return "\(microseconds) µs" }
        return "\(microseconds / 1_000).\(microseconds / 100 % 10) ms"
    }
}
