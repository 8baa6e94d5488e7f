internal import DiscoveryCommandLine
internal import DiscoveryCore
internal import DiscoveryWire

/// `discovery fetch APPID…`: the instances of apps.
struct FetchCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "fetch",
        abstract: "Show the instances of apps.",
        discussion: """
            Use this command to see where an app can be reached. Each line shows the state, \
            weight, version and addresses of an instance. Instances that take no traffic are shown \
            only with --status waiting or --status all.

            The state is serving, or else failing, unreachable, drained, evacuated, excluded (by a \
            split), waiting (not ready) or unknown. The column CAUSE explains these states, and \
            shows warnings. A line on the standard error names each app that fails open.

            A search looks at all apps of the env, unless you name some.

            EXAMPLE
              $ discovery fetch demo.hello
              $ discovery fetch --address 10.1.2.3
              $ discovery fetch demo.hello --env prod --status all --json | jq

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var apps: AppNames

    @OptionGroup var env: EnvOptions

    @Option("name", "Only instances in this zone. Default: all.") var zone: String?

    @Option(
        "status",
        """
        Only instances with this status: up takes traffic, waiting does not. Default: up, or \
        all in a search.
        """)
    var status: Status?

    @Option("host", "Search for instances at this host, like 10.1.2.3 or 10.1.2.3:8080.")
    var address: String?

    @Option("version", "Search for instances of this version.") var appVersion: String?

    @Option("states", "Search for instances in these states, like failing,drained.")
    var state: [String] = []

    @OptionGroup var nodes: NodeOptions

    @OptionGroup var format: OutputOptions

    /// Also takes the name of a state, which the column STATE shows too.
    struct Status: ExpressibleByArgument {
        let name: String

        static let choices = ["up", "waiting", "all"]

        init?(argument: String) {
            let states = InstanceState.allCases.map(\.name)
            guard (Self.choices + states).contains(argument) else { return nil }
            name = argument
        }

        /// Nil for a state.
        var mask: String? { Self.choices.firstIndex(of: name).map { "\($0 + 1)" } }
    }

    private var isSearch: Bool {
        address != nil || appVersion != nil || !state.isEmpty || isByState
    }
    private var isByState: Bool { status.map { $0.mask == nil } ?? false }

    func validate() throws {
        if apps.appIDs.isEmpty, !isSearch {
            throw ValidationError(
                "Give the name of an app, or --address, --app-version or --state.")
        }
        // An unset shell variable must not find every instance.
        if address == "" || appVersion == "" || (!state.isEmpty && states.isEmpty) {
            throw ValidationError("--address, --app-version and --state need a value.")
        }
        if !state.isEmpty, status != nil { throw ValidationError("Give --state or --status.") }
        do throws(Rejection) {
            var search = InstanceSearch()
            try search.require(states: states)
        } catch {
            throw ValidationError("--\(error.message)")
        }
    }

    private var states: [String] {
        func names(isUp: Bool) -> [String] {
            InstanceState.allCases.filter { ($0 >= .unknown) == isUp }.map(\.name)
        }
        if status?.name == "waiting" { return names(isUp: false) }
        let words = status.map { $0.name == "all" ? [] : [$0.name] } ?? state
        return words.flatMap { $0.split(separator: ",") }
            .flatMap { $0 == "up" ? names(isUp: true) : [String($0)] }
    }

    func carryOut() throws(CommandFailure) {
        let registry = try nodes.connect(seconds: isSearch ? 3 * Route.search.seconds : 30)
        let (env, appIDs) = try API.AppName.all(apps.appIDs, env: env.env, at: registry)
        let fields = [("env", env), ("zone", zone ?? "")] + appIDs.map { ("appid", $0) }
        if isSearch {
            let filter = [
                ("address", address ?? ""), ("version", appVersion ?? ""),
                ("state", states.joined(separator: ",")),
            ]
            guard try show(try registry.ask(.search, fields + filter)).isEmpty else { return }
            for app in appIDs { API.AppName(env: env, appid: app).warnOfCase(at: registry) }
            throw .negative("no such instance is in env \(env)")
        }
        let plain = fields + [("status", status?.mask ?? "1")]
        let response = try registry.ask(.fetchs, plain + [("format", "liveness")])
        // That format is always by zone, and JSON has to keep the shape that the node is set to.
        let found = try show(response, as: format.json ? try registry.ask(.fetchs, plain) : nil)
        let missing = appIDs.filter { !found.contains($0) }
        if missing.isEmpty { return }
        if status?.name ?? "up" == "up" {
            throw try StateCounts.explainMissing(missing, env: env, zone: zone, at: registry)
        }
        let kind = status?.name == "waiting" ? " that take no traffic" : ""
        throw .negative("no instances of \(missing.joined(separator: ", ")) in env \(env)\(kind)")
    }

    /// Returns the apps that have instances. `shaped`: the response that JSON follows.
    private func show(_ response: NodeResponse, as shaped: NodeResponse? = nil)
        throws(CommandFailure) -> Set<
            String
        >
    {
        var listing: API.Listing = try response.decode(try response.checked().tree)
        if let shaped { listing.apps = try shaped.data() }
        let table = InstanceTable(listing)
        try format.json ? format.show(table.annotating((shaped ?? response).rawData)) : table.show()
        return Set(table.rows.map(\.instance.key.appid))
    }
}
