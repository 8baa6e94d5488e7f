internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// What only Consul's clients need of a service that one of them has registered.
struct ConsulRecord: JSONRecord {
    var id = ""
    var address = ""
    var port: UInt16 = 0
    var warningWeight: Int64?
    /// Whether the metadata key `weight` comes from `Weights`, and so is not in `Meta`.
    var addsWeight: Bool?
    var taggedAddresses: [String: ConsulEntry.TaggedAddress]?
    var enableTagOverride: Bool?
    /// Whether the client has sent no address.
    var isAddressImplied: Bool?
    /// The `weight` in `Meta`, if that is no weight to the registry and `Weights` has its place.
    var metaWeight: String?
    var isConnectNative: Bool?
    /// Whether the client has sent no `Meta`, which Consul tells apart from an empty one.
    var lacksMeta: Bool?
    /// Nil if the machine is named by the address of the service.
    var node: ConsulNode?
    /// The `Address` as it was sent, if that has a scheme, a port or brackets.
    var sentAddress: String?
    var ports: [NamedPort]?
    var locality: [String: String]?

    struct NamedPort: JSONRecord {
        var name = ""
        var port: UInt16 = 0
        var isDefault = false

        mutating func map(_ member: inout JSONMembers) {
            member("isDefault", &isDefault)
            member("name", &name)
            member("port", &port)
        }
    }

    static let key = "discovery.consul"

    mutating func map(_ member: inout JSONMembers) {
        member("address", &address)
        member("addsWeight", &addsWeight, .sparse)
        member("enableTagOverride", &enableTagOverride, .sparse)
        member("id", &id)
        member("isAddressImplied", &isAddressImplied, .sparse)
        member("isConnectNative", &isConnectNative, .sparse)
        member("lacksMeta", &lacksMeta, .sparse)
        member("locality", &locality, .sparse)
        member("metaWeight", &metaWeight, .sparse)
        member("node", &node, .sparse)
        member("port", &port)
        member("ports", &ports, .sparse)
        member("sentAddress", &sentAddress, .sparse)
        member("taggedAddresses", &taggedAddresses, .sparse)
        member("warningWeight", &warningWeight, .sparse)
    }

    /// `Weights.Warning`, scaled as the instance's own weight is to the one that is shown.
    func warningWeight(of instance: Instance, shownAs passing: Int64) -> Int64 {
        // Any client can write the record.
        guard let sent = warningWeight.map({ min(max($0, 0), 65_535) }) else { return passing }
        guard addsWeight == true else { return sent }
        let scaled = sent * ConsulWeights.factor * min(passing, Balancing.weightMax)
        return min(scaled / instance.ownWeight, Balancing.weightMax)
    }

    static func of(_ instance: Instance) -> ConsulRecord? {
        instance.shown.decoded(ConsulRecord.self, for: key)
    }
}
