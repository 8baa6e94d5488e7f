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
            only with --status waiting or --status all.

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
        let table = InstanceTable(answer.data, unhealthy: answer.tree["unhealthy"].items)
        let missing = apps.appIDs.filter { table.counts[$0] == nil }
        if format.json {
            try format.show(answer.data)
        } else {
            try table.show()
        }
        if !missing.isEmpty {
            let names = missing.joined(separator: ", ")
            throw .nothing("no instances of \(names) in env \(fields[0].1)")
        }
    }
}

/// The instances in the `data` of fetchs or polls.
struct InstanceTable {
    private var table: TextTable
    /// The number of instances by app. Apps without instances are left out.
    private(set) var counts: [String: Int] = [:]
    private let appsFailingOpen: [String]

    /// `unhealthy`: the list that `format=liveness` adds to the response.
    init(_ data: JSONTree, unhealthy: [JSONTree]) {
        var liveness: [[String]: String] = [:]
        var failingOpen: Set<String> = []
        for entry in unhealthy {
            let appID = entry["appid"].text
            liveness[[appID, entry["zone"].text, entry["hostname"].text]] = entry["liveness"].text
            if entry["failing_open"] == .boolean(true) { failingOpen.insert(appID) }
        }
        appsFailingOpen = failingOpen.sorted()
        let instances = data.members.flatMap(\.value.instancesByZone).flatMap(\.value.items)
        let hasHealth = instances.contains { !$0["metadata"][Health.markKey].text.isEmpty }
        var head = ["APP", "ZONE", "HOSTNAME", "STATUS", "WEIGHT", "VERSION", "ADDRS"]
        if !liveness.isEmpty { head.append("LIVENESS") }
        if hasHealth { head.append("HEALTH") }
        table = TextTable(head)
        for app in data.members {
            for zone in app.value.instancesByZone {
                for instance in zone.value.items {
                    counts[app.name, default: 0] += 1
                    let health = Self.orDash(instance["metadata"][Health.markKey].text)
                    var cells = [
                        app.name, zone.name, instance["hostname"].text,
                        instance["status"].integer == 1 ? "up" : "waiting",
                        Self.orDash(instance["metadata"]["weight"].text),
                        Self.orDash(instance["version"].text),
                        instance["addrs"].items.map(\.text).joined(separator: " "),
                    ]
                    if !liveness.isEmpty {
                        let key = [app.name, zone.name, instance["hostname"].text]
                        cells.append(liveness[key] ?? Liveness.healthy.name)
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
        if !counts.isEmpty { try table.show() }
        for appID in appsFailingOpen {
            StandardStream.error.write(line: Message.shown(InstanceStory.failingOpen(appID)))
        }
    }
}
