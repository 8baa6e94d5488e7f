internal import DiscoveryCommandLine
internal import DiscoveryWire

/// `discovery apps`: the apps of the registry.
struct AppsCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "apps",
        abstract: "List the apps of the registry.",
        discussion: """
            Use this command to see what is registered. Each line shows how many instances of an \
            app are up, how many are out of traffic, and in which zones they are. discovery fetch \
            APPID --status all says why an instance is out. The app \
            infra.discovery is the registry itself.

            EXAMPLE
              $ discovery apps
              $ discovery apps --env prod --json

            \(CommandFailure.exitCodes)
            """)

    @Option(help: ArgumentHelp("Only apps of this env. Default: all.", valueName: "name"))
    var env: String?

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    private struct App {
        var up = 0
        var waiting = 0
        var zones: Set<String> = []
    }

    func carryOut() throws(CommandFailure) {
        var apps: [[String]: App] = [:]
        for instance in try HeldInstances(nodes.connect(), withNodes: true).all {
            let place = [instance["appid"].text, instance["env"].text]
            if let env, env != place[1] { continue }
            apps[place, default: App()].zones.insert(instance["zone"].text)
            if instance["status"].integer == 1 {
                apps[place, default: App()].up += 1
            } else {
                apps[place, default: App()].waiting += 1
            }
        }
        let sorted = apps.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        if format.json { try format.show(.list(sorted.map { Self.json($0.key, $0.value) })) }
        if sorted.isEmpty { throw .nothing("no app is registered") }
        if format.json { return }
        var table = TextTable("APP", "ENV", "UP", "OUT", "ZONES")
        for (place, app) in sorted {
            table.add(
                place[0], place[1], "\(app.up)", "\(app.waiting)",
                app.zones.sorted().joined(separator: " "))
        }
        try table.show()
    }

    private static func json(_ place: [String], _ app: App) -> JSONTree {
        .object([
            JSONTree.Member(name: "appid", value: .text(place[0])),
            JSONTree.Member(name: "env", value: .text(place[1])),
            JSONTree.Member(name: "up", value: .integer(Int64(app.up))),
            JSONTree.Member(name: "waiting", value: .integer(Int64(app.waiting))),
            JSONTree.Member(name: "zones", value: .list(app.zones.sorted().map { .text($0) })),
        ])
    }
}
