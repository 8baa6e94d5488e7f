internal import DiscoveryCommandLine
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire
internal import Dispatch

/// `discovery kubernetes import`: the flags of an `Importer`.
struct KubernetesImportCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Keep the pods of labelled Services registered.",
        discussion: """
            Use this command so that pods need not register themselves. The pods of each Service \
            with the label discovery.app=APPID become permanent instances of that app. Callers \
            must be able to reach their addresses. The command runs until it is stopped. The \
            instances stay registered after it has stopped.

            EXAMPLE
              $ kubectl label service hello discovery.app=demo.hello
              $ discovery kubernetes import --cluster east --env prod --zone sh001

            \(CommandFailure.exitCodes)
            """)

    @Option("name", "Name of this Kubernetes cluster. Each cluster needs its own name.")
    var cluster: String

    @Option("name", "Import only this namespace. Default: all.") var namespace: String?

    @Option(
        "from=to",
        "Map a Kubernetes zone to a registry zone, like us-east-1a=sh001. May be repeated.")
    var zoneMap: [String] = []

    @Option(
        "name",
        """
        Zone of the pods that --zone-map does not cover. Default: the environment variable \
        ZONE, else their zone in Kubernetes, else "default".
        """)
    var zone: String?

    @Option(
        "namespace=env",
        """
        Map a namespace to an env, like staging=test. May be repeated. All other pods are in \
        --env.
        """)
    var envMap: [String] = []

    @OptionGroup var api: KubernetesOptions

    @Option("host:port", "Address to serve metrics on.") var metrics: String?

    @Flag("Deregister all imported pods even if no labelled Service is found.")
    var allowMassCancel = false

    @Flag("Deregister all pods imported with this --cluster and --namespace, and exit.")
    var prune = false

    @OptionGroup var env: EnvOptions

    @OptionGroup var nodes: NodeOptions

    private var zonePairs: [[String]] { Self.pairs(in: zoneMap) }
    private var envPairs: [[String]] { Self.pairs(in: envMap) }

    private static func pairs(in values: [String]) -> [[String]] {
        values.flatMap { $0.split(separator: ",") }.map { pair in
            pair.split(separator: "=").map {
                $0.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            }
        }
    }

    func validate() throws {
        // Dots would make the hostnames of two pods equal.
        for case (let flag, let name?) in [
            ("--cluster", Optional(cluster)), ("--namespace", namespace),
        ]
        where !(1...63).contains(name.count)
            || !name.allSatisfy({ $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-") })
        {
            throw ValidationError(
                Message.wrong(
                    flag, JSONTree.text(name).found,
                    mustBe: "1 to 63 small letters, digits and hyphens."))
        }
        for (pairs, rule) in [
            (zonePairs, "--zone-map must be like us-east-1a=sh001, once for each zone."),
            (envPairs, "--env-map must be like staging=test, once for each namespace."),
        ]
        where !pairs.allSatisfy({ $0.count == 2 && !$0.contains("") })
            || Set(pairs.map(\.first)).count < pairs.count
        {
            throw ValidationError(rule)
        }
        if zone == "" { throw ValidationError("--zone must not be empty.") }
        try NameArgument.check(
            [("--env", env.env), ("--zone", zone)] + zonePairs.map { ("--zone-map", $0[1]) }
                + envPairs.map { ("--env-map", $0[1]) })
    }

    func carryOut() throws(CommandFailure) {
        Termination.begin(onHangUp: CommandCredentials.ignoreHangUp)
        let registry = try nodes.connect(isFollowing: true)
        let source = "kubernetes/\(cluster)" + (namespace.map { "/\($0)" } ?? "")
        let naming = PodNaming(
            cluster: cluster, zones: Dictionary(zonePairs.map { ($0[0], $0[1]) }) { $1 },
            otherZone: zone ?? Environment["ZONE"],
            envs: Dictionary(envPairs.map { ($0[0], $0[1]) }) { $1 },
            otherEnv: try env.value(at: registry))
        var all: [ImportedInstances] = []
        for env in naming.allEnvs {
            all.append(
                ImportedInstances(
                    registry: try nodes.connect(isFollowing: true), env: env, source: source))
        }
        if prune { return try ImportedInstances.prune(all) }
        let figures = ImportMetrics(source: source, envs: naming.allEnvs, gauges: PodSource.gauges)
        let group = try figures.startLoop(at: metrics)
        let api = try api.connect(namespace: namespace, on: group.handles[0])
        // Each env has its own importer, because a node lists and compares one env at a time.
        for pods in all {
            let lag = try LagWatch(pods)
            CommandOutput.note("importing \(source) into env \(pods.env)")
            DispatchQueue(label: "discovery.importer").async { [allowMassCancel] in
                var importer = Importer(
                    source: PodSource(api: api, naming: naming, env: pods.env), target: pods,
                    lag: lag, metrics: figures,
                    reconciler: Reconciler(allowsMassCancel: allowMassCancel))
                importer.run()
            }
        }
        var review = ServiceReview(api: api)
        withExtendedLifetime(group) { review.run() }
    }
}
