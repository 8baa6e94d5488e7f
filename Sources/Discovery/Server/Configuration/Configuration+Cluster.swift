internal import DiscoveryBilibiliNodes
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryShared

/// How this node calls the others, and what it tells them.
extension Configuration {
    /// The table `[httpClient]`, as in the file of a bilibili node.
    mutating func readCalls(_ reader: inout SettingReader) {
        // Nodes are close to each other, so a slow one counts as dead.
        http.dialMilliseconds = reader.duration(
            "httpClient.dial", default: 1000, in: 10...60_000)
        let keepAlive = reader.duration(
            "httpClient.keepAlive", default: http.callIdleSeconds * 1000, in: 0...3_600_000)
        http.callIdleSeconds = max(1, keepAlive / 1000)
        let timeout = reader.duration(
            "httpClient.timeout", default: 40_000, in: 10...3_600_000)
        // The limit for all calls. Those that ask for little have shorter limits of their own.
        let limit = Int64(timeout) * TimeSpan.millisecond
        node.cluster.callTimeout = min(node.cluster.callTimeout, limit)
        node.cluster.callDurationMax = limit
        bilibiliNodes.callTimeout = min(bilibiliNodes.callTimeout, limit)
        bilibiliNodes.fetchAllTimeout = limit
        for key in ["breaker", "host", "url", "app", "key", "secret"] {
            reader.ignore("httpClient.\(key)")
        }
    }

    var clusterIdentity: ClusterIdentity { ClusterIdentity(env: identity.env, name: clusterName) }

    /// The table `[cluster]`, without `advertise`: a node on its own needs that too.
    mutating func readCluster(_ reader: inout SettingReader) {
        admission = NodeAdmission(reading: &reader)
        clusterName = reader.name("cluster.name", default: "")
        reader.seconds(
            "cluster.compare_seconds", &node.cluster.comparisonInterval, in: 1...3600)
        reader.seconds(
            "cluster.fetch_all_seconds", &bilibiliNodes.fetchAllInterval, in: 10...86_400)
        reader.milliseconds(
            "cluster.acknowledgement_milliseconds", &node.cluster.acknowledgementWait,
            in: 0...5000)
        reader.integer("cluster.outbox_max", &node.cluster.outboxMax, in: 1000...10_000_000)
        reader.seconds("cluster.join_seconds", &node.cluster.joinTimeout, in: 1...600)
        // `advertise` is this node itself. If `nodes` has another address of this node, the node
        // recognises itself when it calls that address.
        node.cluster.configured = nodes.filter { $0 != advertise }.map {
            ClusterSettings.ConfiguredNode(address: $0.description, zone: identity.zone)
        }
        for zone in zones {
            node.cluster.configured += zone.nodes.map {
                ClusterSettings.ConfiguredNode(address: $0.description, zone: zone.name)
            }
        }
        node.cluster.hasSeedNames = (nodes + zones.flatMap(\.nodes)).contains {
            $0.isName && $0 != advertise && !["localhost", identity.host].contains($0.host)
        }
    }
}

/// Which callers are nodes of this cluster.
struct NodeAdmission: Sendable, Equatable {
    /// The secret that nodes send each other to be admitted. Never shown or logged. Empty: none.
    var token = ""
    /// The addresses of nodes that cannot send a token: bilibili nodes.
    var allow: [AddressRange] = []
    /// Whether a caller on the node's own machine is an operator without a token.
    var trustsLoopback = true

    private static let tokenBytesMax = 255
    /// A shorter token can be guessed, because the number of attempts is not limited.
    private static let tokenBytesAdvised = 16
    /// Printed instead of a token.
    private static let tokenShown = "(set)"
    /// How many ranges `allow` may have. Each request of another node is compared with all of them.
    private static let allowMax = 256

    /// Whether anyone may act as a node.
    var isOpen: Bool { token.isEmpty && allow.isEmpty }

    init() {}

    init(reading reader: inout SettingReader) {
        token = reader.secret(
            "cluster.token", bytesMax: Self.tokenBytesMax, shown: Self.tokenShown)
        allow = reader.addressRanges("cluster.allow", countMax: Self.allowMax)
    }

    /// What is allowed but unwise, in sentences. `hasOthers`: other nodes are configured.
    func advice(hasOthers: Bool) -> [String] {
        if isOpen, hasOthers {
            return [
                "anyone who reaches this port can join the cluster and write to all of it: set "
                    + "the same cluster.token on every node, or list the nodes' addresses in "
                    + "cluster.allow"
            ]
        }
        let count = token.utf8.count
        guard count > 0, count < Self.tokenBytesAdvised else { return [] }
        return [
            "cluster.token has \(count) characters and can be guessed; use "
                + "\(Self.tokenBytesAdvised) or more"
        ]
    }
}
