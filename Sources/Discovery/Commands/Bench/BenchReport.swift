internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire

/// With 32 steps in a doubling, a percentile is at most 3 % too high.
typealias BenchHistogram = Histogram<706>

/// The figures and the verdict of a load test, as text and as JSON.
struct BenchReport {
    let env: String
    var latencies: [(name: String, times: BenchHistogram)] = []
    var wake: (polls: Int, time: TimeSpan)?
    var busyPercent = 0
    /// The reasons against the verdict "pass".
    var findings: [CommandFailure] = []
    private var rates: [(name: String, count: Int, perSecond: Int)] = []

    private static let percentiles: [(name: String, permille: UInt64)] = [
        ("p50", 500), ("p90", 900), ("p99", 990), ("p99.9", 999), ("max", 1_000),
    ]

    init(env: String) { self.env = env }

    mutating func add(_ name: String, _ count: Int, in time: TimeSpan) {
        rates.append((name, count, Int((Double(count) * 1e9 / Double(time.nanoseconds)).rounded())))
    }

    /// A proven failure outweighs "could not tell".
    var exitCode: Int32 { findings.map(\.exitCode.rawValue).min() ?? 0 }

    private var verdict: String {
        exitCode == 0 ? "pass" : exitCode < 3 ? "fail" : "could not tell"
    }

    private var reasons: [String] {
        findings.map { $0.description.isEmpty ? "the run was interrupted" : $0.description }
    }

    var tree: JSONTree {
        var members: [String: JSONTree] = [
            "env": .text(env), "verdict": .text(verdict), "reasons": .texts(reasons),
            "generator_busy_percent": .count(busyPercent),
        ]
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
        var counts = TextTable("REQUESTS", "COUNT", "PER SECOND")
        for (name, count, rate) in rates { counts.add(name, "\(count)", "\(rate)") }
        var table = TextTable(["LATENCY"] + Self.percentiles.map { $0.name.uppercased() })
        for (name, times) in latencies {
            table.add([name] + Self.percentiles.map { times[$0.permille].shown })
        }
        var lines = rates.isEmpty ? [] : counts.lines + [""]
        if let (name, times) = latencies.first {
            lines += table.lines + [""]
            if hasHistogram { lines += Self.bars(name, times) + [""] }
        }
        if let (polls, time) = wake { lines.append("\(polls) held polls woke in \(time.shown)") }
        lines.append("verdict: \(verdict)")
        return lines + reasons.map { "  \($0)" }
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
