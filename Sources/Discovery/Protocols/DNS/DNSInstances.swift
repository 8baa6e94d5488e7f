internal import DiscoveryConsul
internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// The addresses and tags of a view's instances. Parsed once, however many names clients invent.
final class DNSInstances: ViewTable {
    struct Key: Equatable, Sendable {}

    struct Target: Sendable {
        let host: String
        /// 0: none.
        let port: UInt16
        var weight: Int64
    }

    private struct Parsed {
        /// A host without a port has no scheme.
        var targets: [(scheme: String?, target: Target)]
        /// In lower case.
        let tags: Set<String>
        let hostname: String
        let consul: ConsulListing
    }

    /// The view keeps its instances alive.
    private let instances: [ObjectIdentifier: Parsed]
    let byteCount: Int

    init(_ view: AppView) {
        let pairs = view.zones.flatMap(\.rows).map { row in
            let (facts, weight) = (
                InstanceFacts(row.instance), min(row.instance.weight, Balancing.weightMax)
            )
            var parsed = Parsed(
                targets: facts.addresses.filter { InstanceFacts.isHost($0.host) }
                    .map { ($0.scheme, Target(host: $0.host, port: $0.port, weight: weight)) },
                tags: Set(facts.tags.map { $0.lowercased() }),
                hostname: facts.hostname.lowercased(), consul: ConsulListing(row.instance, facts))
            if let host = facts.bareHost {
                parsed.targets = [(nil, Target(host: host, port: 0, weight: weight))]
            }
            return (ObjectIdentifier(row.instance), parsed)
        }
        instances = Dictionary(pairs) { $1 }
        byteCount = view.byteCount
    }

    func consulListing(of instance: Instance) -> ConsulListing? {
        instances[ObjectIdentifier(instance)]?.consul
    }

    /// Nil if the name does not select the instance.
    func target(_ instance: Instance, _ selection: DNSSelection) -> Target? {
        guard let parsed = instances[ObjectIdentifier(instance)],
            parsed.tags.isSuperset(of: selection.tags),
            selection.hostname ?? parsed.hostname == parsed.hostname
        else { return nil }
        return parsed.targets.first { selection.scheme == nil || $0.scheme == selection.scheme }?
            .target
    }
}
