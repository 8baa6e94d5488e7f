internal import DiscoveryPlatform
internal import DiscoveryWire

/// A node of the cluster.
struct ClusterNode: Sendable {
    static let app = "infra.discovery"

    /// Empty if no node knows it.
    let name: String
    let zone: String
    let version: String
    /// The address by which the other nodes know it.
    let advertised: String
    /// The port that is open in place of the advertised one; empty if that is open itself.
    var open = ""
    /// Where a command calls it. Nil if the node is not registered, or not with the command's
    /// scheme: a token that is meant for TLS is never sent without.
    var address: ServerAddress?
    var responds = false
    /// The longest time for which a write of another node has been waiting for this one.
    var lagMilliseconds: Int64 = 0

    /// A bilibili node registers itself without a version.
    var isBilibili: Bool { version.isEmpty }

    /// As the nodes call it in their problems.
    var title: String { name.isEmpty ? called : "\(name) (\(called))" }
    var shownAddress: String { address?.description ?? called }
    private var called: String { open.isEmpty ? advertised : open }

    var tree: JSONTree {
        .record([
            "name": .text(name), "zone": .text(zone), "version": .text(version),
            "address": .text(shownAddress), "responds": .boolean(responds),
            "lag_milliseconds": .integer(lagMilliseconds),
        ])
    }

    /// The registered nodes. Nil if the node lists none: a bilibili node has them in its own env
    /// only.
    static func all(at registry: RegistryConnection, env: String = "any", seconds: Int? = nil)
        throws(CommandFailure) -> [ClusterNode]?
    {
        let query = [("env", env), ("appid", app), ("status", "1")]
        let response = try registry.ask(.fetch, query, seconds: seconds)
        if response.code == .notFound { return nil }
        return try response.data(API.App.self).instances.map { instance in
            let plain = instance.addrs.first { $0.hasPrefix("http://") }
                .flatMap { ServerAddress(url: String($0.dropFirst("http://".count))) }
            let secure = instance.addrs.first { $0.hasPrefix("https://") }.flatMap {
                ServerAddress(url: $0)
            }
            let isOnlyTLS = instance.addrs.first?.hasPrefix("https://") == true
            return ClusterNode(
                name: instance.key.hostname, zone: instance.key.zone, version: instance.version,
                advertised: (plain ?? secure)?.description ?? "",
                open: isOnlyTLS ? String(instance.addrs[0].dropFirst("https://".count)) : "",
                address: response.node.isSecure ? secure : plain)
        }
    }

    /// Finds the nodes at a bilibili node too. Only its list of all instances tells its env.
    static func allInAnyEnv(at registry: RegistryConnection) throws(CommandFailure) -> [ClusterNode]
    {
        if let nodes = try all(at: registry) { return nodes }
        let own = try HeldInstances.all(withNodes: true, at: registry).first { $0.key.appid == app }
        guard let own else { return [] }
        return try all(at: registry, env: own.key.env) ?? []
    }
}
