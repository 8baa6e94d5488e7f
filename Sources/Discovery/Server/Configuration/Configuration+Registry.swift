internal import DiscoveryBilibiliNodes
internal import DiscoveryCore
internal import DiscoveryWire

/// How long instances live, how many there may be, and how long polls wait for them. The file
/// config/discovery.toml says when to change a setting.
extension Configuration {
    /// Clients renew every 30 s. A lease that forgives no lost renewal deserves a warning.
    private static let leaseAdvised = TimeSpan.minute

    /// The table `[registry]`. `protectsStart`: the key `enableprotect`, as in the file of a
    /// bilibili node.
    mutating func readRegistry(_ reader: inout SettingReader, protectsStart: Bool) {
        reader.seconds("registry.lease_seconds", &node.lease, in: 1...3600)
        // Two of the three renewals in a lease were missed.
        node.overdueAfter = node.lease / 3 * 2
        bilibiliNodes.renewalAgeMax = node.lease / 3
        // Two renewals, so that the node has got a heartbeat from every client.
        var protection = TimeSpan.minute
        reader.seconds("registry.startup_protection_seconds", &protection, in: 0...3600)
        node.startupProtection = protectsStart ? protection : .zero
        reader.integer(
            "registry.eviction_percent_per_minute", &node.evictionPercentMax, in: 1...100)
        reader.integer(
            "registry.self_preservation_percent", &node.overduePercentMax, in: 1...100)
        reader.integer("registry.fail_open_percent", &node.failOpenPercent, in: 0...100)
        reader.seconds(
            "registry.protection_ceiling_seconds", &node.protectionCeiling, in: 90...86_400)
        if node.protectionCeiling < node.lease {
            reader.reject(
                "registry.protection_ceiling_seconds",
                found: "\(node.protectionCeiling / TimeSpan.second)",
                allowed: "at least registry.lease_seconds, which is "
                    + "\(node.lease / TimeSpan.second)")
        }
        reader.seconds("registry.tombstone_seconds", &node.tombstoneLifetime, in: 60...604_800)
        // Not 0, because a deregistration without its tombstone cannot be told to other nodes.
        reader.integer("registry.tombstones_max", &node.tombstonesMax, in: 1_000...10_000_000)
        reader.integer(
            "registry.metadata_bytes_max", &node.metadataBytesMax, in: 256...60_000)
        wire.limits.metadataBytesMax = node.metadataBytesMax
        reader.integer("registry.addrs_max", &wire.limits.addrsMax, in: 1...1024)
    }

    /// The table `[polls]`. `requestSeconds`: how long any request may take.
    mutating func readPolls(_ reader: inout SettingReader, requestSeconds: Int) {
        // The Go SDK gives up after 40 s: 38 s leaves room for the network.
        reader.seconds("polls.hold_seconds", &node.pollHold, in: 1...38)
        node.pollHold = min(node.pollHold, Int64(requestSeconds) * TimeSpan.second)
        reader.note("polls.hold_seconds", "\(node.pollHold / TimeSpan.second)")
        wire.pollHold = node.pollHold
        reader.milliseconds("polls.coalesce_milliseconds", &node.wakeInterval, in: 0...1000)
        reader.integer("polls.apps_per_poll_max", &wire.limits.appsMax, in: 1...1000)
    }

    /// What is allowed in `[registry]` but unwise, in sentences.
    var registryAdvice: [String] {
        guard node.lease < Self.leaseAdvised else { return [] }
        return [
            "registry.lease_seconds is \(node.lease / TimeSpan.second): clients renew every 30 s, "
                + "so one lost renewal removes a healthy instance; use "
                + "\(Self.leaseAdvised / TimeSpan.second) or more"
        ]
    }
}
