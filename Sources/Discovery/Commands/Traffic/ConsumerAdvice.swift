internal import DiscoveryCore
internal import DiscoveryWire

/// Names the consumers of one app that an operator's action does not reach.
struct ConsumerAdvice {
    private static let namesMax = 8
    /// Each app costs a survey of all nodes.
    private static let appsMax = 5

    private let app: String
    let consumers: [API.Consumer]

    /// Nil if the node does not tell: the action is in force by now, so its command must not fail.
    init?(of app: API.AppName, at registry: RegistryConnection) {
        do throws(CommandFailure) {
            consumers = try registry.ask(.consumers, app.fields, seconds: 10).data(
                API.Consumers.self
            ).rows
        } catch {
            return nil
        }
        self.app = app.appid
    }

    static func lines(for report: API.RuleReport, at registry: RegistryConnection) -> [String] {
        let rule = report.rule
        if rule.isEnd { return [] }
        let isAboutZones = rule.callers != nil || rule.spillOver ?? 0 > 0
        let isPartial = rule.percents?.values.contains { $0 > 0 && $0 < 100 } == true
        let needsWeights = isAboutZones || isPartial || rule.warmUpSeconds ?? 0 > 0
        let excludes = report.excludedDifference > 0
        let effects = report.apps.filter {
            !$0.emptiedZones.isEmpty || (rule.appid != nil && (needsWeights || excludes))
        }
        return effects.prefix(appsMax).flatMap { effect -> [String] in
            guard let advice = Self(of: effect.app, at: registry) else { return [] }
            return advice.lines(emptying: effect.emptiedZones)
                + (excludes ? advice.linesOnStatus : [])
                + (needsWeights ? advice.linesOnWeights(report, isAboutZones: isAboutZones) : [])
        }
    }

    func lines(emptying zones: [String]) -> [String] {
        zones.compactMap { zone in
            list("warning: these consumers of \(app) read only zone \(zone), and cannot follow") {
                $0.zone == zone
            }
        }
    }

    var objectionWithoutShape: String? {
        let heading = "these consumers of \(app) get no schedule while scheduler.shape is not set"
        return list(heading, where: \.needsShape).map {
            "\($0). Set scheduler.shape on the nodes to \"array\" for the Go SDK, or to \"object\" "
                + "for kratos v0.3 to v1. To set the traffic rule anyway, give --force"
        }
    }

    var linesOnEmptyList: [String] {
        lines(of: { $0.emptyList == .ignored }, "keep calling the instance")
    }

    private var linesOnStatus: [String] {
        lines(of: { $0.status == .no }, "keep calling the instances that are out")
    }

    private func lines(of fits: (KnownClient) -> Bool, _ effect: String) -> [String] {
        let clients = KnownClient.all.filter { fits($0) && consumers.contains(where: $0.mayBe) }
        guard let names = KnownClient.names(where: clients.contains) else { return [] }
        let line = list("note: these consumers of \(app) \(effect) if they use \(names)") { row in
            clients.contains { $0.mayBe(row) }
        }
        return line.map { [$0] } ?? []
    }

    private func linesOnWeights(_ report: API.RuleReport, isAboutZones: Bool) -> [String] {
        let effect =
            "A consumer without weights shares its requests equally among all listed instances"
            + (isAboutZones ? ", whatever their zones." : ".")
        let lists = [
            (WeightUse.ignored, "warning: these consumers ignore weights"),
            (.unknown, "note: these consumers follow only if their balancer uses weights"),
        ].compactMap { use, heading in
            list(heading) { Self.use(of: $0, isAboutZones: isAboutZones) == use }
        }
        return lists.isEmpty ? [] : lists + [effect] + report.sharesWithoutWeights
    }

    private func list(_ heading: String, where fits: (API.Consumer) -> Bool) -> String? {
        let names = Set(consumers.filter(fits).map(Self.name)).sorted()
        if names.isEmpty { return nil }
        let more = names.count - Self.namesMax
        return "\(heading): \(names.prefix(Self.namesMax).joined(separator: ", "))"
            + (more > 0 ? ", and \(more) more" : "")
    }

    /// Nil for Prometheus, which calls every instance on purpose. The response to a fetch has no
    /// computed weights, but it has the schedule.
    private static func use(of row: API.Consumer, isAboutZones: Bool) -> WeightUse? {
        if row.protocolName == "prometheus" { return nil }
        let known = [WeightUse.ignored, .followed].first { $0.name == row.weights }
        guard isAboutZones else { return known ?? .unknown }
        let clients = KnownClient.all.filter { $0.mayBe(row) }
        if !clients.isEmpty, clients.allSatisfy({ $0.schedules == .ignored }) { return .ignored }
        return known == .ignored && row.protocolName == "bilibili"
            ? .unknown : known ?? .unknown
    }

    private static func name(of row: API.Consumer) -> String {
        let name = [row.caller, row.host, row.address].first { !$0.isEmpty }
        return "\(name ?? "?") (\(row.protocolName))"
    }
}

extension KnownClient {
    /// Whether the row of the list of consumers may be this client's. Only the Swift library and
    /// the commands show a node that they follow weights.
    func mayBe(_ row: DiscoveryWire.API.Consumer) -> Bool {
        guard row.protocolName == api.rawValue else { return false }
        return api != .bilibili
            || readsOneZone == !row.zone.isEmpty
                && (weights == .yes) == (row.weights == WeightUse.followed.name)
    }
}
