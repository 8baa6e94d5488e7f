import DiscoveryCommandLine
internal import DiscoveryPlatform
internal import DiscoveryServer

/// `discovery serve`: reads the configuration, sets up the log and runs a node until it is stopped.
struct ServeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "serve",
        abstract: "Run a node until it gets SIGTERM or SIGINT.",
        discussion: """
            Without any setting, this command starts a single trial node on \
            127.0.0.1:7171, in zone local and env dev. For real use, write a configuration file: \
            config/discovery.toml explains every key. If a key or value is wrong, the node does \
            not start.

            Each setting comes from the first of these places that has it:
              1. the flags below
              2. the configuration file
              3. the environment variables REGION, ZONE, DEPLOY_ENV, HOSTNAME, DISCOVERY_NODES \
            and DISCOVERY_TOKEN
              4. the built-in defaults

            EXAMPLE
              $ discovery serve
              $ discovery serve --config config/discovery.toml --zone sh002
            """)

    @Option("file", "Configuration file. Default: none.") var config: String?

    @Option(
        "host:port", "Address to serve on. Default: 127.0.0.1:7171. Overrides [httpServer] addr.")
    var listen: String?

    @Option(
        "host:port",
        """
        Address where clients and peers reach this node. Default: the address of --listen, or \
        the first address of this machine if --listen has 0.0.0.0. Overrides [cluster] \
        advertise.
        """)
    var advertise: String?

    @Option(
        "name",
        """
        Data centre of this node. Default: the environment variable ZONE. Overrides [env] zone.
        """)
    var zone: String?

    @Option(
        "name",
        """
        Deployment environment, like dev, uat or prod. Default: the environment variable \
        DEPLOY_ENV. Overrides [env] DeployEnv.
        """)
    var env: String?

    @Option(
        "name",
        """
        Hostname of this node. Default: the environment variable HOSTNAME, else the hostname \
        of this machine. Overrides [env] host.
        """)
    var host: String?

    @Option(
        "host:port",
        """
        Address of a node in this zone. Repeat the flag for each node. Default: none. \
        Overrides the key nodes.
        """)
    var node: [String] = []

    @Option(
        "host:port",
        """
        Address that serves the dashboard, /metrics, /livez and /readyz, or "" to turn them \
        off. Default: 127.0.0.1:7172. Overrides [admin] listen.
        """)
    var admin: String?

    @Option(
        "count",
        """
        Number of threads that serve requests, from 1 to 64. Default: one per core, at most \
        4. Overrides [httpServer] loops.
        """)
    var loops: Int?

    @Option(
        "folder",
        """
        Folder where this node keeps its records across restarts, or "none". Default: a \
        folder named by the env and --listen, in STATE_DIRECTORY, "$XDG_STATE_HOME/discovery" \
        or "~/.local/state/discovery". Overrides [store] folder.
        """)
    var store: String?

    mutating func run() throws {
        do {
            try Server.run(file: config, flags: flags)
        } catch let problems as ConfigurationProblems {
            StandardStream.error.write(line: problems.description)
            throw ExitCode.failure
        } catch is WritesNotStored {
            throw ExitCode.failure
        }
    }

    /// The flags as the configuration takes them.
    var flags: ConfigurationFlags {
        var flags = ConfigurationFlags.none
        flags.listen = listen
        flags.advertise = advertise
        flags.admin = admin
        flags.zone = zone
        flags.env = env
        flags.host = host
        flags.nodes = node
        flags.loops = loops
        flags.store = store
        return flags
    }
}
