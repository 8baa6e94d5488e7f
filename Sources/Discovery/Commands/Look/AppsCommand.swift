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

    @Option("name", "Only apps of this env. Default: all.") var env: String?

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    func carryOut() throws(CommandFailure) {
        let registry = try nodes.connect(seconds: HeldInstances.seconds)
        let scope = [("env", env ?? "any"), ("all_envs", "\(env == nil)")]
        let found = try registry.askIfServed(
            .search, scope + [("state", "unknown,unreachable"), ("counts", "true")])
        let apps = try counts(in: found, at: registry)
            .sorted { ($0.appid, $0.env) < ($1.appid, $1.env) }
        if format.json { try format.show(apps.tree) }
        if apps.isEmpty { throw .negative("no app is registered") }
        if format.json { return }
        // These instances have status 1, although they are unknown or unreachable.
        let unsure = try found?.data(JSONMap<API.App>.self).values.flatMap(\.instances) ?? []
        let notServing = Dictionary(grouping: unsure.filter(\.isUp)) {
            [$0.key.env.exact, $0.key.appid.exact]
        }
        var table = TextTable("APP", "ENV", "SERVING", "OTHER", "ZONES")
        for app in apps {
            let serving = max(
                0, app.up - (notServing[[app.env.exact, app.appid.exact]]?.count ?? 0))
            table.add(
                app.appid, app.env, "\(serving)", "\(app.up + app.waiting - serving)",
                app.zones.joined(separator: " "))
        }
        try table.show()
    }

    /// A node that does not count, such as a bilibili node, has to send all instances.
    private func counts(in found: NodeResponse?, at registry: RegistryConnection)
        throws(CommandFailure) -> [API.AppCount]
    {
        if let found, try found.checked().tree["counts"] != .null {
            return try found.decode(found.tree["counts"])
        }
        let all = try HeldInstances.all(withNodes: true, at: registry)
        let wanted = all.filter { $0.key.env == env ?? $0.key.env }
        return Dictionary(grouping: wanted) { $0.key.app }.values.map { instances in
            var app = API.AppCount()
            (app.appid, app.env) = (instances[0].key.appid, instances[0].key.env)
            app.up = instances.count(where: \.isUp)
            app.waiting = instances.count - app.up
            app.zones = Set(instances.map(\.key.zone)).sorted()
            return app
        }
    }
}
