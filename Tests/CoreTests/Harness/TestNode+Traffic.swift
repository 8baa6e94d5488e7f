import DiscoveryCore
import TestSupport

extension OperatorRule.Subject {
    static func zone(_ name: String) -> Self { .zone(Array(name.utf8)) }

    static func machine(_ host: String, in zone: String = "") -> Self {
        .machine(Array(host.utf8), zone: Array(zone.utf8))
    }

    static func shares(from zone: String) -> Self { .shares(appKey("a.b"), from: Array(zone.utf8)) }
}

extension OperatorRule {
    static let forAnHour = OperatorRule(length: TimeSpan.hour)
    static let end = OperatorRule(length: 0)

    static func shares(_ weights: KeyValuePairs<String, Int64>) -> OperatorRule {
        OperatorRule(
            length: endless, shares: weights.map { .init(zone: Array($0.utf8), weight: $1) })
    }

    static func percent(_ percent: Int64) -> OperatorRule {
        OperatorRule(length: endless, percent: percent)
    }

    static func split(_ percents: KeyValuePairs<String, Int64>, by key: Split.Key = .version)
        -> OperatorRule
    {
        var rule = OperatorRule(length: endless)
        rule.split = Split(by: key, percents.map { .init(value: Array($0.utf8), percent: $1) })
        return rule
    }

    static func warmUp(_ seconds: Int) -> OperatorRule {
        var rule = OperatorRule(length: endless)
        rule.window = seconds * TimeSpan.second
        return rule
    }
}

extension Outcome {
    var trafficReport: TrafficReport? {
        if case .steered(let report) = self { report } else { nil }
    }
    var refusalText: String { if case .refused(_, let text) = self { text } else { "" } }
}

extension TestNode {
    @discardableResult
    func steering(
        _ subject: OperatorRule.Subject, _ order: OperatorRule, isDryRun: Bool = false,
        isForced: Bool = false
    ) -> RequestID {
        let request = TrafficRequest(subject, order, isDryRun: isDryRun, isForced: isForced)
        return send { id, _ in .requested(id, .steer(request)) }
    }

    @discardableResult
    func steer(
        _ subject: OperatorRule.Subject, _ order: OperatorRule, isDryRun: Bool = false,
        isForced: Bool = false
    ) -> Outcome? {
        let id = steering(subject, order, isDryRun: isDryRun, isForced: isForced)
        wait(10 * TimeSpan.millisecond)
        return take(id)
    }

    /// Sends `split update` for `a.b`.
    @discardableResult
    func update(_ rule: OperatorRule, by key: Split.Key? = nil, isForced: Bool = false) -> Outcome?
    {
        var request = TrafficRequest(.split(appKey("a.b")), rule, isForced: isForced)
        request.change = .update(by: key)
        let id = send { id, _ in .requested(id, .steer(request)) }
        wait(10 * TimeSpan.millisecond)
        return take(id)
    }

    var splitInForce: Split? {
        node.trafficRules(at: now).entries.lazy.compactMap(\.rule.split).first
    }

    /// Registers `ZONE0`, `ZONE1` and so on.
    func fill(_ counts: KeyValuePairs<String, Int>, app: String = "a.b") {
        for (zone, count) in counts {
            for number in 0..<count {
                _ = register(
                    "\(zone)\(number)", app: app, zone: zone, addrs: ["http://\(zone)-\(number):1"])
            }
        }
    }

    /// Registers `VERSION-0`, `VERSION-1` and so on.
    func deploy(_ version: String, count: Int, zone: String = "sh001") {
        for number in 0..<count {
            _ = register("\(version)-\(number)", zone: zone, release: version)
        }
    }

    /// The version's share of the requests of a caller, in thousandths.
    func permille(of version: String, from caller: String = "sh001") -> Int {
        let rows = balance()?.view?.balanced(for: Array(caller.utf8)).rows ?? []
        let own = rows.filter { $0.instance.content.programVersion.elementsEqual(version.utf8) }
        let sums = [own, rows].map { Double($0.reduce(0) { $0 + $1.weight }) }
        return Int((sums[0] * 1_000 / max(1, sums[1])).rounded())
    }

    func hostsInTraffic(_ app: String = "a.b") -> [String] { fetch(app: app)?.view?.hosts ?? [] }

    /// By zone: the percentage of the requests of a caller.
    func shares(from caller: String) -> [String: Int] {
        let rows = balance()?.view?.balanced(for: Array(caller.utf8)).rows ?? []
        let total = Double(rows.reduce(0) { $0 + $1.weight })
        let zones = Dictionary(grouping: rows) { row in
            String(decoding: row.instance.key.packed[row.instance.key.zone.range], as: UTF8.self)
        }
        return zones.mapValues {
            Int((Double($0.reduce(0) { $0 + $1.weight }) * 100 / total).rounded())
        }
    }

    var ruleNames: [String] { node.trafficRules(at: now).entries.map(\.subject.name) }
}
