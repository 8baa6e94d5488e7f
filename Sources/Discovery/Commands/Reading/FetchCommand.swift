internal import ArgumentParser
internal import DiscoveryCore
internal import DiscoveryWire

/// `discovery fetch APPID…`: the instances of apps.
struct FetchCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "fetch",
        abstract: "Show the instances of apps.",
        discussion: """
            Use this command to see where an app can be reached. Each line shows the status, \
            weight, version and addresses of an instance. Instances that take no traffic are shown \
            only with --status waiting or --status all. If an instance is critical or has a \
            warning, a last column has the evidence.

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
        let answer = try registry.get(.fetchs, fields).checked("")
        let table = InstanceTable(answer.data)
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

    init(_ data: JSONTree) {
        let instances = data.members.flatMap(\.value.instancesByZone).flatMap(\.value.items)
        let hasHealth = instances.contains { !$0["metadata"][Health.markKey].text.isEmpty }
        table = TextTable(
            ["APP", "ZONE", "HOSTNAME", "STATUS", "WEIGHT", "VERSION", "ADDRS"]
                + (hasHealth ? ["HEALTH"] : []))
        for app in data.members {
            for zone in app.value.instancesByZone {
                for instance in zone.value.items {
                    counts[app.name, default: 0] += 1
                    let health = Self.orDash(instance["metadata"][Health.markKey].text)
                    let cells = [
                        app.name, zone.name, instance["hostname"].text,
                        instance["status"].integer == 1 ? "up" : "waiting",
                        Self.orDash(instance["metadata"]["weight"].text),
                        Self.orDash(instance["version"].text),
                        instance["addrs"].items.map(\.text).joined(separator: " "),
                    ]
                    table.add(cells + (hasHealth ? [health] : []))
                }
            }
        }
    }

    private static func orDash(_ text: String) -> String { text.isEmpty ? "-" : text }

    /// Prints nothing, not even a head, if there are no instances.
    func show() throws(CommandFailure) {
        if !counts.isEmpty { try table.show() }
    }
}
