internal import DiscoveryCommandLine
internal import DiscoveryWire

/// `discovery apps`: the apps of the registry.
struct AppsCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "apps",
        abstract: "List the apps of the registry.",
        discussion: """
            Use this command to see what is registered. Each line shows how many instances of an \
            app are serving, how many are in other states, and in which zones they are. discovery \
            fetch APPID --status all shows the states. The app infra.discovery is the \
            registry itself.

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
        let registry = try nodes.connect(seconds: HeldInstances.seconds)
        for instance in try HeldInstances.all(withNodes: true, at: registry)
        where instance.key.env == env ?? instance.key.env {
            var app = apps.removeValue(forKey: [instance.key.appid, instance.key.env]) ?? App()
            app.zones.insert(instance.key.zone)
            if instance.isUp { app.up += 1 } else { app.waiting += 1 }
            apps[[instance.key.appid, instance.key.env]] = app
        }
        let sorted = apps.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        if format.json { try format.show(.list(sorted.map { Self.json($0.key, $0.value) })) }
        if sorted.isEmpty { throw .negative("no app is registered") }
        if format.json { return }
        let notServing = try listedButNotServing(at: registry)
        var table = TextTable("APP", "ENV", "SERVING", "OTHER", "ZONES")
        for (place, app) in sorted {
            let serving = max(0, app.up - notServing[place, default: 0])
            table.add(
                place[0], place[1], "\(serving)", "\(app.up + app.waiting - serving)",
                app.zones.sorted().joined(separator: " "))
        }
        try table.show()
    }

    /// How many instances of each app have status 1 although they are unknown or unreachable.
    private func listedButNotServing(at registry: RegistryConnection) throws(CommandFailure)
        -> [[String]: Int]
    {
        let fields = [("env", "any"), ("all_envs", "true"), ("state", "unknown,unreachable")]
        guard let response = try registry.askIfServed(.search, fields), response.code == 0 else {
            return [:]
        }
        let listed = try response.data(JSONMap<API.App>.self).values.flatMap(\.instances).filter(
            \.isUp)
        return Dictionary(listed.map { ([$0.key.appid, $0.key.env], 1) }, uniquingKeysWith: +)
    }

    private static func json(_ place: [String], _ app: App) -> JSONTree {
        .record([
            "appid": .text(place[0]), "env": .text(place[1]), "up": .count(app.up),
            "waiting": .count(app.waiting), "zones": .texts(app.zones.sorted()),
        ])
    }
}
