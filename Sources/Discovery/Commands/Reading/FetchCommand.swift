internal import ArgumentParser
internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire

/// `discovery fetch APPID…`: the instances of apps.
struct FetchCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "fetch",
        abstract: "Show the instances of apps.",
        discussion: """
            Use this command to see where an app can be reached. Each line shows the status, \
            weight, version and addresses of an instance. Instances that take no traffic are shown \
            only with --status waiting or --status all. Their status names the cause: failing, \
            unreachable, drained, evacuated, excluded (by a split), or waiting (set by a client).

            If an instance is not healthy, the column LIVENESS says which instances are failing, \
            unreachable or unknown. If an instance is critical or has a warning, the column \
            HEALTH has the reason. A line on the standard error names each app that fails open.

            EXAMPLE
              $ discovery fetch demo.hello
              $ discovery fetch demo.hello --env prod --status all --json | jq

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var apps: AppsOptions

    @OptionGroup var env: EnvOptions

    @Option(help: ArgumentHelp("Only instances in this zone. Default: all.", valueName: "name"))
    var zone: String?

    @Option(help: "Only instances with this status: up takes traffic, waiting does not.")
    var status = Status.up

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    enum Status: String, ExpressibleByArgument, CaseIterable {
        case up, waiting, all

        var mask: String {
            switch self {
            case .up: "1"
            case .waiting: "2"
            case .all: "3"
            }
        }
    }

    func carryOut() throws(CommandFailure) {
        let registry = try nodes.connect()
        var fields = [("env", try env.value(at: registry)), ("status", status.mask)]
        if let zone { fields.append(("zone", zone)) }
        fields += apps.appIDs.map { ("appid", $0) }
        // Nodes before release 1.3 ignore this.
        if !format.json { fields.append(("format", "liveness")) }
        let answer = try registry.get(.fetchs, fields).checked("")
        let table = InstanceTable(answer.data, notServing: answer.tree["not_serving"].items)
        let missing = apps.appIDs.filter { table.states[$0] == nil }
        if format.json {
            try format.show(answer.data)
        } else {
            try table.show()
        }
        if missing.isEmpty { return }
        let env = fields[0].1
        if status == .up {
            throw try StateTally.explainMissing(missing, env: env, zone: zone, at: registry)
        }
        let kind = status == .waiting ? " that take no traffic" : ""
        throw .nothing("no instances of \(missing.joined(separator: ", ")) in env \(env)\(kind)")
    }
}

/// The instances in the `data` of fetchs or polls.
struct InstanceTable {
    private var table: TextTable
    /// The states of the instances by app. Apps without instances are left out.
    private(set) var states: [String: [String]] = [:]
    private let appsFailingOpen: [String]

    /// `notServing`: the list that `format=liveness` adds to the response.
    init(_ data: JSONTree, notServing: [JSONTree]) {
        let entries = Dictionary(
            notServing.map { ([$0["appid"].text, $0["zone"].text, $0["hostname"].text], $0) }
        ) { $1 }
        let hasLiveness = notServing.contains { $0["liveness"].text != Liveness.healthy.name }
        let failingOpen = notServing.filter { $0["failing_open"] == .boolean(true) }
        appsFailingOpen = Set(failingOpen.map { $0["appid"].text }).sorted()
        let instances = data.members.flatMap(\.value.instancesByZone).flatMap(\.value.items)
        let hasHealth = instances.contains { !$0["metadata"][Health.markKey].text.isEmpty }
        var head = ["APP", "ZONE", "HOSTNAME", "STATUS", "WEIGHT", "VERSION", "ADDRS"]
        if hasLiveness { head.append("LIVENESS") }
        if hasHealth { head.append("HEALTH") }
        table = TextTable(head)
        for app in data.members {
            for zone in app.value.instancesByZone {
                for instance in zone.value.items {
                    let entry = entries[[app.name, zone.name, instance["hostname"].text]] ?? .null
                    let isUp = instance["status"].integer == 1
                    let usual: InstanceState = isUp ? .serving : .waiting
                    let state = entry["state"].textIfAny ?? usual.name
                    states[app.name, default: []].append(state)
                    let health = Self.orDash(instance["metadata"][Health.markKey].text)
                    var cells = [
                        app.name, zone.name, instance["hostname"].text,
                        isUp ? "up" : state,
                        Self.orDash(instance["metadata"]["weight"].text),
                        Self.orDash(instance["version"].text),
                        instance["addrs"].items.map(\.text).joined(separator: " "),
                    ]
                    if hasLiveness {
                        cells.append(entry["liveness"].textIfAny ?? Liveness.healthy.name)
                    }
                    if hasHealth { cells.append(health) }
                    table.add(cells)
                }
            }
        }
    }

    private static func orDash(_ text: String) -> String { text.isEmpty ? "-" : text }

    /// Prints nothing, not even a head, if there are no instances.
    func show() throws(CommandFailure) {
        if !states.isEmpty { try table.show() }
        for appID in appsFailingOpen {
            StandardStream.error.write(line: Message.shown(InstanceStory.failingOpen(appID)))
        }
    }
}
