internal import DiscoveryBilibiliNodes
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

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
