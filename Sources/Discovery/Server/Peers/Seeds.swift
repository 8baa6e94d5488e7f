internal import DiscoveryCore
internal import DiscoveryShared

/// The configured nodes, with each name that has several addresses replaced by them.
///
/// A name with one address stays a name, as metrics and certificates have it. So does one with an
/// IPv4 and an IPv6 address, which are one machine.
struct Seeds: Equatable {
    private(set) var nodes: [ClusterSettings.ConfiguredNode] = []
    /// The name that each such address stands for.
    private(set) var names: [String: String] = [:]

    /// Further addresses of a name are left out. Their nodes are found through the others.
    private static let addressesMax = 16

    /// `addresses`: the IP literals of a name, as far as they are known. `own`: this node.
    init(
        _ configured: [ClusterSettings.ConfiguredNode], own: Endpoint,
        addresses: (String) -> [String]
    ) {
        for node in configured {
            guard let seed = Endpoint(node.address) else { continue }
            let all = Set(addresses(seed.host)).sorted()
            let sameFamily = all.filter { $0.contains(":") == own.host.contains(":") }
            let hosts = sameFamily.isEmpty ? all : sameFamily
            guard hosts.count > 1 else {
                nodes.append(node)
                continue
            }
            for host in hosts.prefix(Self.addressesMax) {
                let place = Endpoint(host: host, port: seed.port)
                if place == own { continue }
                nodes.append(.init(address: place.description, zone: node.zone))
                if !configured.contains(where: { $0.address == place.description }) {
                    names[place.description] = seed.host
                }
            }
        }
    }
}
