internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire

/// A pod as an instance of one app.
extension WantedInstance {
    /// The default of `registry.addrs_max`.
    private static let addressesMax = WireLimits().addrsMax

    /// A pod is in a slice for each Service and IP family, and may be in a further one while it
    /// moves. If it serves in some of them, only those count.
    init(merging all: [EndpointSlice.Member]) {
        let serving = all.filter(\.isUp)
        let members = serving.isEmpty ? all : serving
        // Clients without a scheme take the first address.
        let ends = members.flatMap { member in member.ports.map { (ip: member.ip, port: $0) } }
            .sorted { ($0.ip.width, $0.port, $0.ip.bits) < ($1.ip.width, $1.port, $1.ip.bits) }
        var seen = Set<String>()
        func urls(with scheme: (ServicePort) -> String?) -> [String] {
            ends.compactMap { ip, port in
                scheme(port).map { "\($0)://\(ServerAddress(host: "\(ip)", port: port.number))" }
            }.filter { seen.insert($0).inserted }
        }
        let main = urls(with: \.scheme)
        // Aliases take only the room that the default limit leaves.
        let addresses = main + urls(with: \.alias).prefix(max(0, Self.addressesMax - main.count))
        var metadata: [String: String] = [:]
        for (_, port) in ends.reversed() {
            if !port.name.isEmpty { metadata[PortRole.namePrefix + port.name] = "\(port.number)" }
            if port.isNamedMain { metadata[PortRole.mainKey] = "\(port.number)" }
        }
        metadata[Declarations.machineKey] = members.compactMap(\.machine).min()
        self.init(
            status: serving.isEmpty ? .waiting : .up, addresses: addresses, metadata: metadata)
    }
}

extension EndpointSlice.Member: InstanceClaim {
    static func instance(of claims: [Self]) -> WantedInstance { WantedInstance(merging: claims) }

    /// Of the metadata, slices give only the named ports, the main port and the machine.
    static func decidedPart(of held: WantedInstance) -> WantedInstance {
        let own = held.metadata.filter {
            $0.key.hasPrefix(PortRole.namePrefix)
                || [PortRole.mainKey, Declarations.machineKey].contains($0.key)
        }
        return WantedInstance(status: held.status, addresses: held.addresses, metadata: own)
    }

    /// The pods of an app are alike, so a node refuses them alike.
    static func title(of key: ImportKey) -> String { key.app }
}
