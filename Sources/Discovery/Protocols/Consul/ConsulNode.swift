internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// A machine as Consul's clients see it. Its records and services store this form.
struct ConsulNode: JSONRecord, Hashable {
    var name = ""
    var address = ""
    var id: String?
    var meta: [String: String]?
    var taggedAddresses: [String: String]?
    /// Registered through the catalog: no agent runs there.
    var isExternal: Bool?
    /// An IP address of the machine, in case `address` is a name. Not stored.
    var otherAddress: String?

    /// The dummy address of RFC 7600, for a machine of which no IP address is known.
    private static let dummyAddress = "192.0.0.8"

    /// The metadata key in a machine record.
    static let key = "discovery.consul.node"

    mutating func map(_ member: inout JSONMembers) {
        member("address", &address)
        member("id", &id, .sparse)
        member("isExternal", &isExternal, .sparse)
        member("meta", &meta, .sparse)
        member("name", &name)
        member("taggedAddresses", &taggedAddresses, .sparse)
    }
}

extension ConsulNode {
    /// Nil unless the instance is a machine record, or a node of the registry.
    init?(of instance: Instance) {
        if instance.key.isOfMachine {
            guard let stored = instance.shown.decoded(ConsulNode.self, for: Self.key) else {
                return nil
            }
            self = stored
            return
        }
        guard instance.key.isOfNode else { return nil }
        let facts = InstanceFacts(instance)
        guard let host = facts.addresses.all.first?.host else { return nil }
        self.init(name: facts.hostname, address: host)
        if !facts.metadata.isEmpty { meta = Dictionary(facts.metadata) { $1 } }
    }

    /// The same on all nodes.
    func uuid(in zone: String) -> String {
        if let id { return id }
        var digits: [UInt8] = []
        for salt in ["a", "b"] {
            let hex = String(ByteHash.common.wide("\(salt)\(zone)\n\(name)".utf8.span), radix: 16)
            digits += repeatElement(UInt8(ascii: "0"), count: 16 - hex.utf8.count) + Array(hex.utf8)
        }
        for position in [20, 16, 12, 8] { digits.insert(UInt8(ascii: "-"), at: position) }
        return String(decoding: digits, as: UTF8.self)
    }

    func value(in zone: String) -> ConsulValue {
        // An agent has an IP address. Micronaut resolves this field, and one bad name costs it all.
        let address =
            isExternal == true || IPAddress(address) != nil
            ? address : otherAddress ?? Self.dummyAddress
        let family = address.contains(":") ? "_ipv6" : "_ipv4"
        let names = isExternal == true ? [] : ["lan", "wan", "lan" + family, "wan" + family]
        let usual = Dictionary(names.map { ($0, address) }) { $1 }
        return .record([
            "ID": .text(uuid(in: zone)), "Node": .text(name), "Address": .text(address),
            "Datacenter": .text(zone), "TaggedAddresses": .texts(taggedAddresses ?? usual),
            "Meta": .texts(meta ?? [:]), "CreateIndex": .integer(1), "ModifyIndex": .integer(1),
        ])
    }
}

extension Instance {
    var zone: [UInt8] { Array(key.packed[key.zone.range]) }
    var isFromConsul: Bool { shown.value(for: ConsulRecord.key) != nil }

    func isIn(zone: [UInt8]) -> Bool {
        let packed = key.packed
        return zone.holdsSame(as: packed.span.extracting(key.zone.range))
    }

    /// A hash of its name, its addresses, and which of them is the main address.
    var placeDigest: UInt64 {
        let name = key.packed
        var (digest, addresses) = (ByteHash.common.wide(name.span), content.addresses)
        if addresses.count > 1, let main = InstanceAddresses(of: shown).best(for: .any) {
            addresses.append(Array(main.url.utf8))
        }
        for address in addresses {
            digest = ByteHash.join(digest, ByteHash.common.wide(address.span))
        }
        return digest
    }

    /// The weight in the unit that its client has used.
    var sentWeight: Int64 { ownWeight / ConsulWeights.divisor(of: [ownWeight]) }

    /// Whether Consul's clients can be told where it is.
    var hasEntry: Bool { InstanceAddresses.exist(in: content) || isFromConsul }

    /// Whether a client of Consul has registered it for this host, or from it.
    func isRegistered(at host: String) -> Bool {
        ExternalIDs(content)?.hosts.contains { $0.elementsEqual(host.utf8) } ?? false
    }
}
