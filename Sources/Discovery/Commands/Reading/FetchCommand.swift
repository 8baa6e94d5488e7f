internal import DiscoveryCommandLine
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
            only with --status waiting or --status all. Their status names the cause: failing, \
            unreachable, drained, evacuated, excluded (by a split), or waiting (set by a client).

            If an instance is not healthy, the column LIVENESS says which instances are failing, \
            unreachable or unknown. If an instance is critical or has a warning, the column \
            HEALTH has the reason. A line on the standard error names each app that fails open.

            A search looks at all apps of the env, unless you name some.

            EXAMPLE
              $ discovery fetch demo.hello
              $ discovery fetch --address 10.1.2.3
              $ discovery fetch demo.hello --env prod --status all --json | jq

            \(CommandFailure.exitCodes)
            """)

    @OptionGroup var apps: AppNames

    @OptionGroup var env: EnvOptions

    @Option(help: ArgumentHelp("Only instances in this zone. Default: all.", valueName: "name"))
    var zone: String?

    @Option(
        help: """
            Only instances with this status: up takes traffic, waiting does not. Default: up, or \
            all in a search.
            """)
    var status: Status?

    @Option(
        help: ArgumentHelp(
            "Search for instances at this host, like 10.1.2.3 or 10.1.2.3:8080.", valueName: "host")
    )
    var address: String?

    @Option(help: ArgumentHelp("Search for instances of this version.", valueName: "version"))
    var appVersion: String?

    @Option(
        help: ArgumentHelp(
            "Search for instances in these states, like failing,drained.", valueName: "states"))
    var state: [String] = []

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

    private var isSearch: Bool { address != nil || appVersion != nil || !state.isEmpty }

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
        if !state.isEmpty { return state.flatMap { $0.split(separator: ",").map(String.init) } }
        guard let status, status != .all else { return [] }
        return InstanceState.allCases.filter { ($0 >= .unknown) == (status == .up) }.map(\.name)
    }

    func carryOut() throws(CommandFailure) {
        let registry = try nodes.connect()
        let env = try env.value(at: registry)
        let fields = [("env", env), ("zone", zone ?? "")] + apps.appIDs.map { ("appid", $0) }
        try isSearch ? search(fields, in: env, at: registry) : fetch(fields, in: env, at: registry)
    }

    private func fetch(
        _ fields: [(String, String)], in env: String, at registry: RegistryConnection
    )
        throws(CommandFailure)
    {
        let status = status ?? .up
        let fields = fields + [("status", status.mask)]
        // Nodes before release 1.3 ignore the format.
        let answer = try registry.get(.fetchs, fields + [("format", "liveness")]).checked("")
        // That format is always by zone, and JSON has to keep the shape that the node is set to.
        let data = format.json ? try registry.get(.fetchs, fields).checked("").data : answer.data
        let table = try show(data, InstanceStates(answer))
        let missing = apps.appIDs.filter { table.states[$0] == nil }
        if missing.isEmpty { return }
        if status == .up {
            throw try StateTally.explainMissing(missing, env: env, zone: zone, at: registry)
        }
        let kind = status == .waiting ? " that take no traffic" : ""
        throw .nothing("no instances of \(missing.joined(separator: ", ")) in env \(env)\(kind)")
    }

    private func search(
        _ fields: [(String, String)], in env: String, at registry: RegistryConnection
    )
        throws(CommandFailure)
    {
        let filter = [
            ("address", address ?? ""), ("version", appVersion ?? ""),
            ("state", states.joined(separator: ",")),
        ]
        let answer: RegistryConnection.Answer
        do throws(CommandFailure) {
            answer = try registry.get(path: InstanceSearch.path, fields + filter, seconds: 60)
        } catch .refused(404, let message) {
            throw .refused(code: 404, message: "a search needs a node of release 1.4 (\(message))")
        }
        guard try show(answer.checked("").data, InstanceStates(answer)).states.isEmpty else {
            return
        }
        for app in apps.appIDs { AppSpelling.warn(about: app, env: env, at: registry) }
        throw .nothing("no such instance is in env \(env)")
    }

    private func show(_ data: JSONTree, _ states: InstanceStates) throws(CommandFailure)
        -> InstanceTable
    {
        let table = InstanceTable(data, states)
        try format.json ? format.show(states.annotating(data)) : table.show()
        return table
    }
}
