internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire

/// A pod as an instance of one app.
struct Pod: Equatable {
    struct Key: Hashable {
        let app: String
        let zone: String
        let hostname: String
    }

    private(set) var status: InstanceStatus
    let addresses: [String]
    /// The entries that follow from the slices: named ports, the main port and the machine.
    let metadata: [String: String]

    /// The default of `registry.addrs_max`.
    private static let addressesMax = WireLimits().addrsMax
    /// Release 1.2 marked pods with this key. A registration removes the mark.
    private static let retiredKey = "discovery.spared"

    /// A pod is in a slice for each Service and IP family, and may be in a further one while it
    /// moves. If it serves in some of them, only those count. `isCompact`: an alias replaces its
    /// port's scheme, so the pod has no more addresses than in release 1.2.
    init(merging all: [EndpointSlice.Member], isCompact: Bool = false) {
        let serving = all.filter(\.isUp)
        let members = serving.isEmpty ? all : serving
        // Clients without a scheme take the first address.
        let ends = members.flatMap { member in member.ports.map { (ip: member.ip, port: $0) } }
            .sorted { ($0.ip.width, $0.port, $0.ip.bits) < ($1.ip.width, $1.port, $1.ip.bits) }
        var seen = Set<String>()
        func urls(with scheme: (ServicePort) -> String?) -> [String] {
            ends.compactMap { ip, port in
                scheme(port).map { "\($0)://\(Endpoint(host: "\(ip)", port: port.number))" }
            }.filter { seen.insert($0).inserted }
        }
        let main = urls { isCompact ? $0.alias ?? $0.scheme : $0.scheme }
        // Aliases take only the room that the default limit leaves.
        addresses = main + urls(with: \.alias).prefix(max(0, Self.addressesMax - main.count))
        var metadata: [String: String] = [:]
        for (_, port) in ends.reversed() {
            if !port.name.isEmpty { metadata[PortRole.namePrefix + port.name] = "\(port.number)" }
            if port.isNamedMain { metadata[PortRole.mainKey] = "\(port.number)" }
        }
        metadata[Declarations.machineKey] = members.compactMap(\.machine).min()
        self.metadata = metadata
        status = serving.isEmpty ? .waiting : .up
    }

    init(_ instance: API.ImportedInstance) {
        status = instance.status == 1 ? .up : .waiting
        addresses = instance.addrs
        let own = instance.metadata.entries.filter {
            $0.name.hasPrefix(PortRole.namePrefix)
                || [PortRole.mainKey, Declarations.machineKey, Self.retiredKey].contains($0.name)
        }
        metadata = Dictionary(own.map { ($0.name, $0.value) }) { $1 }
    }

    /// This pod with the status of `newer`. It is not up if its first address is gone.
    func withStatus(of newer: Pod) -> Pod {
        var pod = self
        pod.status = addresses.first.map(newer.addresses.contains) == true ? newer.status : .waiting
        return pod
    }

    func digest(as key: Key) -> UInt64 {
        Imports.digest(
            ([key.app, key.zone, key.hostname] + addresses).map { Array($0.utf8) }, status)
    }
}
