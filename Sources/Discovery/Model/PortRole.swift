/// What a port is for, as far as its name shows. A lower role is likelier to be the main port.
package enum PortRole: Comparable, Sendable {
    case service
    /// For operators, or for the traffic among the instances of an app.
    case auxiliary
    case metrics
    case udp

    /// The metadata key with the name or the number of an instance's main port.
    package static let mainKey = "discovery.port"
    /// Begins the metadata keys that name ports, as in `port.admin=9090`.
    package static let namePrefix = "port."
    /// Begins the scheme of a port that serves only metrics, as in `metrics+http`.
    package static let metricsPrefix = "metrics+"

    private static let metricsWords: Set<Substring> = [
        "metrics", "metric", "prometheus", "prom", "exporter", "telemetry", "monitoring", "monitor",
    ]
    private static let auxiliaryWords: Set<Substring> = [
        "admin", "management", "mgmt", "console", "stats", "status", "health", "healthz", "debug",
        "pprof", "jmx", "internal", "intersrv", "peer", "p2p", "cluster", "gossip", "raft", "epmd",
        "dist", "follower", "election", "membership", "memberlist", "replication",
    ]

    /// `name`: a port's name or a scheme, in lower case, such as `http-metrics`.
    package init(name: String) {
        // Splitting the usual schemes into words would take longer than encoding their instance.
        if name == "http" || name == "grpc" || name == "https" {
            self = .service
            return
        }
        let words = name.split { !$0.isLetter && !$0.isNumber }
        self =
            if words.contains("udp") {
                .udp
            } else if words.contains(where: Self.metricsWords.contains) {
                .metrics
            } else if words.contains(where: Self.auxiliaryWords.contains) {
                .auxiliary
            } else {
                .service
            }
    }
}
