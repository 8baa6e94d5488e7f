internal import DiscoveryCore
internal import DiscoveryWire

/// Names the consumers of an app that a traffic rule does not reach, because they ignore weights.
struct WeightAdvice {
    private static let namesMax = 8

    private let isAboutZones: Bool
    private let consumers: JSONTree

    /// Nil for a rule that needs no weights, or that concerns more than one app. `rule`: as a node
    /// describes it.
    init?(for rule: JSONTree, at registry: RegistryConnection) {
        isAboutZones = rule["callers"] != .null || rule["spill_over"].integer > 0
        let percents = rule["percents"].members.map(\.value.integer)
        let needsWeights =
            percents.contains { $0 > 0 && $0 < 100 } || rule["warm_up_seconds"].integer > 0
        guard let app = rule["appid"].textIfAny, isAboutZones || needsWeights,
            !OrderText(order: rule).isEnd
        else { return nil }
        do throws(CommandFailure) {
            consumers = try registry.get(
                since13: .consumers, [("env", rule["env"].text), ("appid", app)], seconds: 10)
        } catch {
            // The rule is in force by now, and a node before 1.3 knows no consumers.
            return nil
        }
    }

    var lines: [String] {
        let effect =
            isAboutZones
            ? "A consumer without weights shares its requests equally among all listed instances, "
                + "whatever their zones."
            : "A consumer without weights shares its requests equally among all listed instances."
        let lists = [
            list(.ignored, as: "warning: these consumers ignore weights"),
            list(.unknown, as: "note: these consumers follow only if their balancer uses weights"),
        ].compactMap(\.self)
        return lists.isEmpty ? [] : lists + [effect]
    }

    private func list(_ wanted: WeightUse, as heading: String) -> String? {
        let rows = consumers["consumers"].items.filter { use(of: $0) == wanted }
        let names = Set(rows.map(Self.name)).sorted()
        if names.isEmpty { return nil }
        let more = names.count - Self.namesMax
        return "\(heading): \(names.prefix(Self.namesMax).joined(separator: ", "))"
            + (more > 0 ? ", and \(more) more" : "")
    }

    /// Nil for Prometheus, which calls every instance on purpose. A schedule is in no list of
    /// Eureka's, but it is in the response to a fetch.
    private func use(of row: JSONTree) -> WeightUse? {
        let known = [WeightUse.ignored, .followed].first { $0.name == row["weights"].text }
        return switch row["protocol"].text {
        case "prometheus": nil
        case "eureka" where isAboutZones: .ignored
        case "bilibili" where isAboutZones && known == .ignored: .unknown
        default: known ?? .unknown
        }
    }

    private static func name(of row: JSONTree) -> String {
        let name = ["caller", "host", "address"].map { row[$0].text }.first { !$0.isEmpty }
        return "\(name ?? "?") (\(row["protocol"].text))"
    }
}
