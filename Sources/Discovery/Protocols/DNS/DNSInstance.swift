internal import DiscoveryConsul
internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// The addresses and tags of one instance. Parsed once, however often its app changes and however
/// many names clients invent.
final class DNSInstance {
    struct Address {
        /// A host without a port has no scheme.
        let scheme: String?
        /// Nil for a name that DNS cannot hold.
        let host: DNSHost?
        /// 0: none.
        let port: UInt16
    }

    let instance: Instance
    private let addresses: [Address]
    /// In lower case.
    private let tags: Set<String>
    private let hostname: String
    private var listing: ConsulListing?

    /// Whether `consul` costs nothing. Its first use parses the instance again.
    var knowsConsul: Bool { listing != nil }

    var consul: ConsulListing {
        if let listing { return listing }
        let made = ConsulListing(instance, InstanceFacts(instance))
        listing = made
        return made
    }

    init(_ instance: Instance) {
        let facts = InstanceFacts(instance)
        self.instance = instance
        addresses =
            facts.bareHost.map { [Address(scheme: nil, host: DNSHost($0), port: 0)] }
            ?? facts.addresses.filter { InstanceFacts.isHost($0.host) }
            .map { Address(scheme: $0.scheme, host: DNSHost($0.host), port: $0.port) }
        tags = Set(facts.tags.map { $0.lowercased() })
        hostname = facts.hostname.lowercased()
    }

    /// Nil if the name does not select the instance.
    func address(for selection: DNSSelection) -> Address? {
        guard selection.tags.allSatisfy(tags.contains), selection.hostname ?? hostname == hostname
        else { return nil }
        return addresses.first { selection.scheme == nil || $0.scheme == selection.scheme }
    }
}
