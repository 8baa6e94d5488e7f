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

    /// Registers `ZONE0`, `ZONE1` and so on.
    func fill(_ counts: KeyValuePairs<String, Int>, app: String = "a.b") {
        for (zone, count) in counts {
            for number in 0..<count {
                _ = register(
                    "\(zone)\(number)", app: app, zone: zone, addrs: ["http://\(zone)-\(number):1"])
            }
        }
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

    var orderNames: [String] { node.trafficRules(at: now).entries.map(\.subject.name) }
}
