internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// An instance as `health/service` lists it: a node, a service on it, and one check.
struct ConsulEntry: Encodable {
    struct Machine: Encodable {
        let id: String
        let name: String
        let address: String
        let datacenter: String
        let taggedAddresses: [String: String] = [:]
        let meta: [String: String] = [:]

        enum CodingKeys: String, CodingKey {
            case id = "ID"
            case name = "Node"
            case address = "Address"
            case datacenter = "Datacenter"
            case taggedAddresses = "TaggedAddresses"
            case meta = "Meta"
        }
    }

    struct TaggedAddress: Encodable {
        let address: String
        let port: UInt16

        enum CodingKeys: String, CodingKey {
            case address = "Address"
            case port = "Port"
        }
    }

    struct Service: Encodable {
        let id: String
        let name: String
        let tags: [String]
        let address: String
        let port: UInt16
        let meta: [String: String]
        let weights: [String: Int64]
        /// Each address under its scheme, which is where kratos looks for endpoints.
        let taggedAddresses: [String: TaggedAddress]
        let enableTagOverride = false

        enum CodingKeys: String, CodingKey {
            case id = "ID"
            case name = "Service"
            case tags = "Tags"
            case address = "Address"
            case port = "Port"
            case meta = "Meta"
            case weights = "Weights"
            case taggedAddresses = "TaggedAddresses"
            case enableTagOverride = "EnableTagOverride"
        }
    }

    struct Check: Encodable {
        let node: String
        let id: String
        let name: String
        let status: String
        let notes = ""
        let output: String
        let serviceID: String
        let serviceName: String
        let serviceTags: [String]

        enum CodingKeys: String, CodingKey {
            case node = "Node"
            case id = "CheckID"
            case name = "Name"
            case status = "Status"
            case notes = "Notes"
            case output = "Output"
            case serviceID = "ServiceID"
            case serviceName = "ServiceName"
            case serviceTags = "ServiceTags"
        }
    }

    let node: Machine
    let service: Service
    let checks: [Check]

    enum CodingKeys: String, CodingKey {
        case node = "Node"
        case service = "Service"
        case checks = "Checks"
    }

    var check: Check { checks[0] }

    /// The instance must have an address.
    init(_ instance: Instance, _ facts: InstanceFacts, tags: [String], weight: Int64) {
        let first = facts.addresses[0]
        var meta = Dictionary(facts.metadata) { $1 }
        // Spring calls an instance over TLS if it has this key.
        if first.scheme == "https", meta["secure"] == nil { meta["secure"] = "true" }
        let tagged = facts.addresses.filter { !$0.scheme.isEmpty }
            .map { ($0.scheme, TaggedAddress(address: $0.url, port: $0.port)) }
        node = Machine(
            id: Self.uuid(of: "\(facts.zone)\n\(facts.hostname)"), name: facts.hostname,
            address: first.host, datacenter: facts.zone)
        service = Service(
            id: "\(facts.appid):\(facts.hostname)", name: facts.appid, tags: tags,
            address: first.host, port: first.port, meta: meta,
            weights: ["Passing": weight, "Warning": weight],
            taggedAddresses: Dictionary(tagged) { first, _ in first })
        let mark = instance.shown.unpacked.metadata.first {
            $0.key.elementsEqual(Health.markKey.utf8)
        }
        checks = [
            Check(
                node: node.name, id: "service:\(service.id)",
                name: "Service '\(service.name)' check",
                status: instance.health.name,
                output: String(decoding: mark?.value ?? [], as: UTF8.self), serviceID: service.id,
                serviceName: service.name, serviceTags: tags)
        ]
    }

    /// The same on all nodes.
    private static func uuid(of text: String) -> String {
        var digits = ["a", "b"].flatMap { salt in
            let hex = String(ByteHash.common.wide((salt + text).utf8.span), radix: 16)
            return repeatElement("0", count: 16 - hex.count) + Array(hex)
        }
        for position in [20, 16, 12, 8] { digits.insert("-", at: position) }
        return String(digits)
    }
}

/// An instance as `catalog/service` lists it: the keys of its node, and those of its service with a
/// prefix.
struct ConsulCatalogEntry: Encodable {
    private enum Key: String, CodingKey {
        case node = "NodeMeta"
        case id = "ServiceID"
        case name = "ServiceName"
        case tags = "ServiceTags"
        case address = "ServiceAddress"
        case port = "ServicePort"
        case meta = "ServiceMeta"
        case weights = "ServiceWeights"
        case taggedAddresses = "ServiceTaggedAddresses"
    }

    let entry: ConsulEntry

    func encode(to encoder: any Encoder) throws {
        try entry.node.encode(to: encoder)
        var keys = encoder.container(keyedBy: Key.self)
        let service = entry.service
        try keys.encode(entry.node.meta, forKey: .node)
        try keys.encode(service.id, forKey: .id)
        try keys.encode(service.name, forKey: .name)
        try keys.encode(service.tags, forKey: .tags)
        try keys.encode(service.address, forKey: .address)
        try keys.encode(service.port, forKey: .port)
        try keys.encode(service.meta, forKey: .meta)
        try keys.encode(service.weights, forKey: .weights)
        try keys.encode(service.taggedAddresses, forKey: .taggedAddresses)
    }
}
