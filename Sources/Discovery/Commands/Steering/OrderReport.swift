internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire

/// A traffic order as a node describes it, in words.
struct OrderText {
    let order: JSONTree

    var name: String { order["name"].text }

    var isEnd: Bool { order["end_timestamp"].integerIfAny == order["begin_timestamp"].integer }

    /// What the order says, or for an evacuation what it does.
    var content: String {
        if let percent = order["spill_over"].integerIfAny {
            return percent == 0 ? "off" : "below \(percent) %"
        }
        if let seconds = order["warm_up_seconds"].integerIfAny {
            let milliseconds = Int(min(max(0, seconds), 86_400)) * 1_000
            return seconds == 0 ? "off" : "over \(DurationText.text(milliseconds: milliseconds))"
        }
        if let key = order["by"].textIfAny {
            let parts = order["percents"].members.map {
                "\($0.value.integer) % to \(key) \($0.name)"
            }
            let excluded = order["excluded"].integer
            return parts.joined(separator: ", ")
                + (excluded > 0 ? ", \(Self.many(excluded, "instance")) out" : "")
                + (order["exempt"] == .boolean(true) ? ", but the app has no other instance" : "")
        }
        if let count = order["evacuated"].integerIfAny {
            let spared = order["spared_apps"].integer
            return "\(Self.many(count, "instance")) out"
                + (spared > 0 ? ", \(Self.many(spared, "app")) exempt" : "")
        }
        return order["shares"].members.map { "\($0.name)=\($0.value.integer)" }.joined(
            separator: ",")
    }

    var end: String {
        order["end_timestamp"].integerIfAny.map { LocalTime.text(Int($0 / 1_000_000_000)) }
            ?? "no end"
    }

    var duration: String {
        order["end_timestamp"].integerIfAny == nil ? "with no end" : "until \(end)"
    }

    /// For the reader of one app.
    var sentence: String {
        let isSpared = order["spared_apps"].integer > 0
        let reason = order["reason"].text
        return "\(name): " + (isSpared ? "exempts this app, which has no other instance" : content)
            + "; by \(order["author"].text), \(duration)" + (reason.isEmpty ? "" : ": \(reason)")
    }

    static func many(_ count: Int64, _ word: String) -> String {
        "\(count) \(word)\(count == 1 ? "" : "s")"
    }

    static func warnings(in data: JSONTree) -> [String] {
        data["warnings"].items.map { "warning: \($0.text)" }
    }

    /// The orders that concern an app, and for a rule a caller. None at a node that knows no
    /// orders.
    static func sentences(
        of appID: String, env: String, caller: String? = nil, at registry: RegistryConnection
    ) throws(CommandFailure) -> [String] {
        let data: JSONTree
        do throws(CommandFailure) {
            data = try registry.get(.orders, [("env", env), ("appid", appID)]).data
        } catch .refused {
            return []
        }
        let orders = data["orders"].items.filter {
            caller == nil || [nil, caller].contains($0["callers"].textIfAny)
        }
        return orders.map { OrderText(order: $0).sentence }
            + data["spilling"].items.map { "\($0.text) is below the threshold, and spills over" }
            + warnings(in: data)
    }
}

/// The response to a traffic order, in words.
struct OrderReport {
    private let data: JSONTree

    private static let sparedShownMax = 20

    init(_ data: JSONTree) { self.data = data }

    var lines: [String] {
        let unable = data["unable"].items.map(\.text).joined(separator: ", ")
        let warning = "consumers of these nodes do not follow, as they are of another release: "
        let warnings = OrderText.warnings(in: data)
        return [headline] + subsets + shares + spared + warnings
            + (unable.isEmpty ? [] : [warning + unable])
            + addressWarnings + shapeAdvice
    }

    private var headline: String {
        let (text, order) = (OrderText(order: data["order"]), data["order"])
        let isEnd = text.isEnd
        let difference = data["evacuated_difference"].integer
        var parts = isEnd ? ["ended"] : []
        if order["zone"].textIfAny != nil {
            let isBack = difference < 0 || isEnd && difference == 0
            let count = OrderText.many(Int64(clamping: difference.magnitude), "instance")
            parts.append("\(count) \(isBack ? "back" : "out")")
        } else if !isEnd {
            parts.append(text.content)
        }
        if !isEnd { parts.append(text.duration) }
        let prefix = data["dry_run"] == .boolean(true) ? "dry run, nothing is changed: " : ""
        return "\(prefix)\(text.name): \(parts.joined(separator: ", "))"
    }

    /// Each version's part of the requests that go to its zone. A node of 1.3 has only `subsets`.
    private var subsets: [String] {
        let rows = data[data["values"] == .null ? "subsets" : "values"].items
        if rows.isEmpty { return [] }
        let key = data["by"].text
        var table = TextTable("ZONE", key.uppercased(), "INSTANCES", "BEFORE", "AFTER")
        for subset in rows {
            let value = subset["value"].textIfAny ?? "(others)"
            table.add(
                [
                    subset["zone"].text, value.isEmpty ? "(none)" : value,
                    "\(subset["instances"].integer)",
                ]
                    + ["before", "after"].map {
                        BalanceCommand.percent(subset[$0].integer, of: 1_000)
                    })
        }
        return table.lines
    }

    /// The shares of the zones. A split or a warm-up seldom changes these.
    private var shares: [String] {
        let apps = data["apps"].items
        let kind = OperatorRule.Subject.Kind(rawValue: data["order"]["kind"].text)
        if kind?.isShaping == true, data["changed_apps"].integer == 0 { return [] }
        if apps.isEmpty { return ["no shares change at present"] }
        var table = TextTable("APP", "FROM", "BEFORE", "AFTER")
        for app in apps {
            for caller in app["callers"].items {
                table.add(
                    Self.name(of: app), caller["zone"].text, Self.text(caller["before"]),
                    caller["after"] == caller["before"] ? "the same" : Self.text(caller["after"]))
            }
        }
        let more = data["changed_apps"].integer - Int64(apps.count)
        return table.lines + (more > 0 ? ["and \(OrderText.many(more, "more app"))"] : [])
    }

    private var spared: [String] {
        let shown = data["spared"].items.prefix(Self.sparedShownMax)
        let more = data["spared_apps"].integer - Int64(shown.count)
        return shown.map {
            "\(Self.name(of: $0)) is exempt: "
                + ($0["partly_evacuated"] == .boolean(true)
                    ? "an earlier evacuation has taken its other instances"
                    : "it has no other instance that takes traffic")
        } + (more > 0 ? ["and \(OrderText.many(more, "more app")); --json lists them"] : [])
    }

    private var addressWarnings: [String] {
        data["apps"].items.filter { !$0["zones_without_ip"].items.isEmpty }.map {
            let zones = $0["zones_without_ip"].items.map(\.text).joined(separator: ", ")
            return "warning: \(Self.name(of: $0)) has no instance with an IP address in \(zones), "
                + "so gRPC and Envoy go on calling its other zones"
        }
    }

    private var shapeAdvice: [String] {
        switch data["shape"].textIfAny.flatMap(SchedulerShape.init) {
        case .auto:
            ["note: the Go SDK and kratos before 2.0 follow only once scheduler.shape is set"]
        case .object:
            [
                "note: scheduler.shape is \"object\": the Go SDK and kratos before 0.3 miss the "
                    + "changes of all their apps if they call a scheduled one"
            ]
        case .array, nil: []
        }
    }

    private static func name(of app: JSONTree) -> String {
        "\(app["env"].text)/\(app["appid"].text)"
    }

    private static func text(_ shares: JSONTree) -> String {
        let parts = shares.members.map {
            "\($0.name) \(BalanceCommand.percent($0.value.integer, of: 1_000))"
        }
        return parts.isEmpty ? "nowhere" : parts.joined(separator: ", ")
    }

    /// bilibili nodes and earlier releases lack the routes.
    static func explainingOldNodes<Value>(
        of route: Route, _ ask: () throws(CommandFailure) -> Value
    )
        throws(CommandFailure) -> Value
    {
        do throws(CommandFailure) {
            return try ask()
        } catch .refused(404, let message) {
            let need =
                switch route {
                case .splitUpdate: "split update needs a node of release 1.4"
                case .split, .warmUp: "splits and warm-ups need a node of release 1.3"
                default: "traffic rules need a node of release 1.2"
                }
            throw .refused(code: 404, message: "\(need) (\(message))")
        }
    }
}
