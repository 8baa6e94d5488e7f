internal import DiscoveryShared
internal import DiscoveryWire

/// A node that is registered in `infra.discovery`.
struct ClusterNode: Sendable {
    let name: String
    let zone: String
    let version: String
    /// Where a command calls it.
    let address: Endpoint
    /// The address by which the other nodes know it.
    let advertised: String
    var responds = false
    /// The longest time for which a write of another node has been waiting for this one.
    var lagMilliseconds: Int64 = 0

    /// As the nodes call it in their problems.
    var title: String { "\(name) (\(advertised))" }

    var tree: JSONTree {
        .record([
            "name": .text(name), "zone": .text(zone), "version": .text(version),
            "address": .text("\(address)"), "responds": .boolean(responds),
            "lag_milliseconds": .integer(lagMilliseconds),
        ])
    }

    /// Nil if the node lists none: a bilibili node has them in its own env only.
    static func all(at registry: RegistryConnection, seconds: Int = 10) throws(CommandFailure)
        -> [ClusterNode]?
    {
        let query = [("env", "any"), ("appid", "infra.discovery"), ("status", "1")]
        let answer = try registry.get(.fetch, query, seconds: seconds)
        if answer.code == -404 { return nil }
        let instances = try answer.checked("").data.instancesByZone.flatMap(\.value.items)
        return instances.compactMap { ClusterNode($0, isSecure: answer.node.isSecure) }
    }

    /// A node without TLS is not called by a command that uses TLS, and so is left out.
    private init?(_ instance: JSONTree, isSecure: Bool) {
        let urls = instance["addrs"].items.map(\.text)
        let plain = urls.first { $0.hasPrefix("http://") }
            .flatMap { Endpoint(url: String($0.dropFirst("http://".count))) }
        let secure = urls.first { $0.hasPrefix("https://") }.flatMap { Endpoint(url: $0) }
        guard let address = isSecure ? secure : plain else { return nil }
        (name, zone, version) = (
            instance["hostname"].text, instance["zone"].text, instance["version"].text
        )
        (self.address, advertised) = (address, "\(plain ?? address)")
    }
}
