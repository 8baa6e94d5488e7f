internal import DiscoveryCore
internal import DiscoveryPlatform

/// The configured nodes, with each name that has several addresses replaced by them.
///
/// A name with one address stays a name, as metrics and certificates have it. So does one with an
/// IPv4 and an IPv6 address, which are one machine.
struct Seeds: Equatable {
    private(set) var nodes: [ClusterSettings.ConfiguredNode] = []
    /// The host names among the seeds. Any node may show a certificate for one of them, also before
    /// DNS lists that node.
    private(set) var names: [String] = []

    /// Further addresses of a name are left out. Their nodes are found through the others.
    private static let addressesMax = 16

    /// `addresses`: the IP literals of a name, as far as they are known. `own`: this node.
    init(
        _ configured: [ClusterSettings.ConfiguredNode], own: ServerAddress, in zone: String,
        addresses: (String) -> [String]
    ) {
        for node in configured {
            guard let seed = ServerAddress(node.address) else { continue }
            if seed.isName, !names.contains(seed.host) { names.append(seed.host) }
            let all = Set(addresses(seed.host)).sorted()
            if node.zone == zone, seed.port == own.port, Self.areOwnMachine(all, own) { continue }
            // A name with IPv4 and IPv6 addresses gives seeds only in this node's family.
            let sameFamily = all.filter { $0.contains(":") == own.host.contains(":") }
            let hosts = sameFamily.isEmpty ? all : sameFamily
            guard hosts.count > 1 else {
                nodes.append(node)
                continue
            }
            for host in hosts.prefix(Self.addressesMax) {
                let place = ServerAddress(host: host, port: seed.port)
                if place == own { continue }
                nodes.append(.init(address: place.description, zone: node.zone))
            }
        }
    }

    /// /etc/hosts often maps the machine's own name to loopback, and Debian's to 127.0.1.1. A node
    /// that listens on its real address would miss itself there.
    private static func areOwnMachine(_ hosts: [String], _ own: ServerAddress) -> Bool {
        if hosts == ["127.0.1.1"] { return true }
        return IPAddress(own.host)?.isLoopback == false && !hosts.isEmpty
            && hosts.allSatisfy { IPAddress($0)?.isLoopback == true }
    }
}
