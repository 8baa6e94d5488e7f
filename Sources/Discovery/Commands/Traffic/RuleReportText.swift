internal import DiscoveryCore
internal import DiscoveryWire

/// The response to a traffic rule, in words.
extension API.RuleReport {
    private static let exemptShownMax = 20

    var lines: [String] {
        let warning = "consumers of these nodes do not follow, as they are of another release: "
        let notes =
            (warnings ?? []).map { "warning: \($0)" }
            + (unable.isEmpty ? [] : [warning + unable.joined(separator: ", ")])
        return [[headline], versions, shares, exemptions, notes, shapeAdvice]
            .flatMap(\.self)
    }

    private var headline: String {
        var parts = rule.isEnd ? ["ended"] : []
        if rule.zone != nil {
            let isBack = excludedDifference < 0 || rule.isEnd && excludedDifference == 0
            let count = many(Int(clamping: excludedDifference.magnitude), "instance")
            parts.append("\(count) \(isBack ? "back" : "out")")
        } else if !rule.isEnd {
            parts.append(rule.content)
        }
        if !rule.isEnd { parts.append(rule.duration) }
        let prefix = isDryRun ? "dry run, nothing is changed: " : ""
        return "\(prefix)\(rule.name): \(parts.joined(separator: ", "))"
    }

    private var versions: [String] {
        guard let rows = values, !rows.isEmpty else { return [] }
        var table = TextTable("ZONE", by?.uppercased() ?? "", "INSTANCES", "BEFORE", "AFTER")
        for row in rows {
            table.add(
                row.zone, Self.name(of: row), "\(row.count)",
                Self.percent(row.before), Self.percent(row.after))
        }
        return table.lines
    }

    /// For each zone of a split, what its versions get by the numbers of their instances. A version
    /// without a share is not listed.
    var sharesWithoutWeights: [String] {
        let zones = Dictionary(grouping: (values ?? []).filter { $0.after > 0 }, by: \.zone)
        return zones.sorted { $0.key < $1.key }.map { zone, rows in
            let total = Int64(rows.reduce(0) { $0 + $1.count })
            let parts = rows.map {
                "\(BalanceCommand.percent(Int64($0.count), of: total)) to \(Self.name(of: $0))"
            }
            return "In \(zone), such a consumer sends \(Message.list(parts))."
        }
    }

    private static func name(of row: API.Subset) -> String {
        row.value == "" ? "(none)" : row.value ?? "(others)"
    }

    /// The shares of the zones. A split or a warm-up seldom changes these.
    private var shares: [String] {
        let isShaping = OperatorRule.Subject.Kind(rawValue: rule.kind)?.isShaping == true
        if isShaping, apps.flatMap(\.callers).allSatisfy({ $0.before == $0.after }) { return [] }
        if apps.isEmpty { return ["the shares of the zones do not change at present"] }
        var table = TextTable("APP", "FROM", "BEFORE", "AFTER")
        for effect in apps {
            for caller in effect.callers {
                table.add(
                    effect.app.fullName, caller.zone, Self.text(caller.before),
                    caller.after == caller.before ? "the same" : Self.text(caller.after))
            }
        }
        let more = max(changedApps, apps.count) - apps.count
        return table.lines + (more > 0 ? ["and \(many(more, "more app"))"] : [])
    }

    private var exemptions: [String] {
        let shown = exempt.prefix(Self.exemptShownMax)
        let more = max(exemptApps, shown.count) - shown.count
        return shown.map {
            "\($0.app.fullName) is exempt: "
                + ($0.isPartlyEvacuated
                    ? "an earlier evacuation has taken its other instances"
                    : "it has no other instance that takes traffic")
        } + (more > 0 ? ["and \(many(more, "more app")); --json lists them"] : [])
    }

    private var shapeAdvice: [String] {
        guard let shape = shape.flatMap(SchedulerShape.init) else { return [] }
        let sent: KnownClient.Schedules? = [.array: .array, .object: .object][shape]
        let names = KnownClient.names {
            [.array, .object].contains($0.schedules) && $0.schedules != sent
        }
        guard let names else { return [] }
        if shape == .auto { return ["note: \(names) follow only once scheduler.shape is set"] }
        return [
            "note: scheduler.shape is \"\(shape.rawValue)\": consumers with \(names) miss the "
                + "changes of all their apps if they call a scheduled one"
        ]
    }

    private static func percent(_ share: Int64) -> String {
        BalanceCommand.percent(share, of: 1_000)
    }

    private static func text(_ shares: JSONMap<Int64>) -> String {
        let parts = shares.entries.map { "\($0.name) \(percent($0.value))" }
        return parts.isEmpty ? "nowhere" : parts.joined(separator: ", ")
    }
}

extension API.Delivery {
    /// Says which nodes know of the action.
    func lines(isStored: Bool?) -> [String] {
        var lines = ["consumers were told by \(told.joined(separator: ", "))"]
        if !untold.isEmpty {
            lines.append("these nodes will be told later: \(untold.joined(separator: ", "))")
        }
        if isStored == false { lines.append(NodeResponse.unstored) }
        return lines
    }
}
