internal import DiscoveryBilibiliNodes
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

extension Configuration {
    /// Files kept for the log, the store, probes, and connections to the admin port.
    static let filesReserved = 96
    /// Files that a loop needs for itself: listeners, wake-ups, and evhttp.
    static let filesReservedPerLoop = 12
    /// Files kept for each configured node. Without them a node full of clients could not call the
    /// others, and would take all of them for unreachable. A bilibili node takes one write per
    /// request, and is asked a question at the same time.
    static let filesReservedPerNode = BilibiliSettings().writesMax + 2
    /// The least number of connections, so that a process that may open hardly any files still
    /// starts.
    private static let connectionsMin = 16
    private static let memoryMegabytesMin = 64
    /// The least `limits.body_bytes_max` if there are other nodes. They send batches that may be
    /// almost full before the largest instance is added.
    static let clusterBodyBytesMin = 262_144

    /// The table `[limits]`. `nodeCount`: how many other nodes are configured.
    mutating func readLimits(_ reader: inout SettingReader, machine: Machine, nodeCount: Int) {
        node.checkSocketsMax = min(max(machine.filesMax / 64, 8), node.checkSocketsMax)
        let reserved =
            Self.filesReserved + node.checkSocketsMax + loops * Self.filesReservedPerLoop
            + nodeCount * Self.filesReservedPerNode
        let fitting = max(machine.filesMax - reserved, Self.connectionsMin)
        http.connectionsMax = reader.integer(
            "limits.connections_max", default: fitting, in: 1...fitting,
            because: "ulimit -n lets the process open \(machine.filesMax) files, and \(reserved) "
                + "of them are needed for other things")
        memoryMegabytes = reader.integer(
            "limits.memory_megabytes",
            default: max(machine.memoryMegabytes / 2, Self.memoryMegabytesMin),
            in: Self.memoryMegabytesMin...max(machine.memoryMegabytes, Self.memoryMegabytesMin),
            because: "the process may use \(machine.memoryMegabytes) MB")
        // Half of the memory, and an eighth.
        node.instanceBytesMax = memoryMegabytes << 19
        wire.limits.fetchAllBytesMax = min(wire.limits.fetchAllBytesMax, memoryMegabytes << 17)
        reader.integer("limits.address_percent", &http.sourcePercentMax, in: 1...100)
        reader.integer("limits.head_bytes_max", &http.headBytesMax, in: 1024...1_048_576)
        reader.integer("limits.body_bytes_max", &http.bodyBytesMax, in: 1024...16_777_216)
        reader.integer("limits.head_seconds", &http.headSecondsMax, in: 1...600)
        reader.integer("limits.idle_seconds", &http.idleSecondsMax, in: 1...3600)
        clients = ClientSettings(reading: &reader)
        if nodeCount > 0, http.bodyBytesMax < Self.clusterBodyBytesMin {
            reader.reject(
                "limits.body_bytes_max", found: "\(http.bodyBytesMax)",
                allowed: "\(Self.clusterBodyBytesMin) or more if other nodes are configured, "
                    + "because they send several writes at once")
        }
    }
}
