internal import DiscoveryConsul
internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// The addresses and tags of one instance. Parsed once, however often its app changes and however
/// many names clients invent.
final class DNSInstance {
    struct Address {
        /// Nil for a name that DNS cannot hold.
        let host: DNSHost?
        /// 0: none.
        let port: UInt16
        /// For an instance with IPv4 and IPv6: its address in the family that `host` is not of.
        var otherFamily: DNSHost?
    }

    let instance: Instance
    /// Nil for the name of the app alone, or else a scheme or a port's name.
    private var addresses: [String?: Address] = [:]
    /// In lower case.
    private let tags: Set<String>
    private let hostname: String
    private var listing: ConsulListing?

    /// Whether `consul` costs nothing. Its first use parses the instance again.
    var knowsConsul: Bool { listing != nil }

    var consul: ConsulListing {
        if let listing { return listing }
        let made = ConsulListing(instance)
        listing = made
        return made
    }

    init(_ instance: Instance) {
        let facts = InstanceFacts(instance)
        self.instance = instance
        if let host = facts.bareHost { addresses[nil] = Address(host: DNSHost(host), port: 0) }
        for name in [nil] + facts.addresses.names where !facts.addresses.all.isEmpty {
            addresses[name] = Self.address(for: name.map(AddressUse.named) ?? .any, of: facts)
        }
        tags = Set(facts.tags.map { $0.lowercased() })
        hostname = facts.hostname.lowercased()
    }

    /// Nil if the name does not select the instance.
    func address(for selection: DNSSelection) -> Address? {
        guard selection.tags.allSatisfy(tags.contains), selection.hostname ?? hostname == hostname
        else { return nil }
        return addresses[selection.scheme]
    }

    private static func address(for use: AddressUse, of facts: InstanceFacts) -> Address? {
        guard let main = facts.addresses.best(for: use, where: { InstanceFacts.isHost($0.host) })
        else {
            return nil
        }
        var address = Address(host: DNSHost(main.host), port: main.port)
        if facts.addresses.all.count > 1, main.isIP {
            let isIPv6 = main.host.contains(":")
            let other = facts.addresses.best(for: use) {
                $0.port == main.port && $0.scheme == main.scheme && $0.host.contains(":") != isIPv6
                    && $0.isIP
            }
            address.otherFamily = other.flatMap { DNSHost($0.host) }
        }
        return address
    }
}
