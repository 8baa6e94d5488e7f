internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// What only Consul's clients need of a service that one of them has registered.
struct ConsulRecord: Codable {
    let id: String
    let address: String
    let port: UInt16
    var warningWeight: Int64?
    /// Whether the metadata key `weight` comes from `Weights`, and so is not in `Meta`.
    var addsWeight: Bool?
    var taggedAddresses: [String: ConsulEntry.TaggedAddress]?
    var enableTagOverride: Bool?

    static let key = "discovery.consul"

    /// `Weights.Warning`, scaled as the instance's own weight is to the one that is shown.
    func warningWeight(of instance: Instance, shownAs passing: Int64) -> Int64 {
        // Any client can write the record.
        guard let sent = warningWeight.map({ min(max($0, 0), 65_535) }) else { return passing }
        guard addsWeight == true else { return sent }
        return sent * ConsulWeights.factor * min(passing, Balancing.weightMax) / instance.weight
    }

    static func of(_ instance: Instance) -> ConsulRecord? {
        instance.shown.decoded(ConsulRecord.self, for: key)
    }
}

/// The body of `service/register`.
struct ConsulService {
    let name: String
    let namespace: String?
    private(set) var record: ConsulRecord
    private(set) var checks: [ConsulCheck] = []
    private let tags: [String]
    private var meta: [String: String] = [:]
    private let caller: String

    /// `caller`: the address that the request comes from.
    init(_ object: ConsulObject, from caller: String) throws(Rejection) {
        if let key = ["Kind", "Proxy", "Connect", "SocketPath"].first(where: object.has) {
            throw Rejection("\(key) is not supported: this registry is no service mesh")
        }
        guard let name = try object.name("Name") else { throw Rejection("Missing service name") }
        let address = try object.text("Address") ?? caller
        let host =
            address.first == "[" && address.last == "]"
            ? String(address.dropFirst().dropLast()) : address
        guard InstanceFacts.isHost(host), host != "0.0.0.0", host != "::" else {
            throw Rejection("Invalid service address: \(Message.quote(address))")
        }
        (self.name, self.caller) = (name, caller)
        (namespace, tags) = (try object.name("Namespace"), try object.texts("Tags"))
        record = ConsulRecord(
            id: try object.name("ID") ?? name, address: host,
            port: UInt16(try object.integer("Port", in: 0...65_535) ?? 0),
            enableTagOverride: try object.flag("EnableTagOverride") ? true : nil)
        try readMeta(object)
        try readWeights(object)
        try readTaggedAddresses(object)
        try readChecks(object)
    }

    /// Keys have no dot, so none can be one of the node's.
    private mutating func readMeta(_ object: ConsulObject) throws(Rejection) {
        let members = try object.map("Meta")
        for member in members {
            let isKey = member.name.allSatisfy {
                $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_" || $0 == "-")
            }
            guard members.count <= 64, isKey, (1...128).contains(member.name.count),
                let value = member.value == .null ? "" : member.value.textIfAny,
                value.utf8.count <= 512
            else {
                throw Rejection(
                    "Invalid Service Meta at \(Message.quote(member.name)): at most 64 keys of "
                        + "letters, digits, _ and -, with strings of at most 512 bytes")
            }
            meta[member.name] = value
        }
    }

    private mutating func readWeights(_ object: ConsulObject) throws(Rejection) {
        guard let weights = try object.object("Weights") else { return }
        guard let passing = try weights.integer("Passing", in: 1...65_535) else {
            throw Rejection("Invalid Weights: Passing must be greater than 0")
        }
        record.warningWeight = try weights.integer("Warning", in: 0...65_535) ?? 0
        guard meta["weight"] == nil else { return }
        (meta["weight"], record.addsWeight) = ("\(passing * ConsulWeights.factor)", true)
    }

    private mutating func readTaggedAddresses(_ object: ConsulObject) throws(Rejection) {
        var tagged: [String: ConsulEntry.TaggedAddress] = [:]
        for member in try object.map("TaggedAddresses") {
            let entry = try ConsulObject(member.value, "each of TaggedAddresses")
            tagged[member.name] = ConsulEntry.TaggedAddress(
                address: try entry.text("Address") ?? "",
                port: UInt16(try entry.integer("Port", in: 0...65_535) ?? 0))
        }
        record.taggedAddresses = tagged.isEmpty ? nil : tagged
    }

    private mutating func readChecks(_ object: ConsulObject) throws(Rejection) {
        let single = try object.object("Check").map { [$0] } ?? []
        let objects = try (single + object.objects("Checks")).filter { !$0.isEmpty }
        for (index, check) in objects.enumerated() {
            let usual = "service:\(record.id)" + (objects.count > 1 ? ":\(index + 1)" : "")
            checks.append(try ConsulCheck(check, id: try check.name("CheckID") ?? usual))
        }
    }

    /// Replicas may have one ID, as each has its own agent in Consul. The address tells them apart.
    var hostname: [UInt8] {
        let whole = Array("\(record.id)@\(record.address)".utf8)
        if whole.count <= PackedKey.fieldBytesMax { return whole }
        let start = String(record.id.unicodeScalars.prefix(50))
        return Array("\(start)@\(String(ByteHash.common.wide(whole.span), radix: 16))".utf8)
    }

    /// All but what `ConsulChecks` adds.
    var parts: ConsulParts {
        let version =
            meta["version"]
            ?? tags.first { $0.hasPrefix("version=") }.map { String($0.dropFirst(8)) }
        let hosts = ExternalIDs.hosts(address: record.address, machine: caller)
        let own: [InstanceContent.Entry] = [
            .init(ConsulRecord.key, json: record), .init(InstanceFacts.tagsKey, json: tags),
            .init(ExternalIDs.hostsKey, hosts),
        ]
        return (
            Array((version ?? "").unicodeScalars.prefix(250).flatMap(\.utf8)),
            urls.map { Array($0.utf8) }, meta.map { .init($0, $1) } + own
        )
    }

    /// kratos has its endpoints as URLs in the tagged addresses. Otherwise Consul knows no scheme.
    private var urls: [String] {
        let tagged = (record.taggedAddresses ?? [:]).values.map(\.address)
            .filter { URLParts(Array($0.utf8))?.scheme.isEmpty == false }.sorted()
        if record.port == 0 { return tagged.isEmpty ? [record.address] : tagged }
        let own = tagged.first { url in
            let parts = URLParts(Array(url.utf8))
            return parts?.port == record.port
                && parts?.host.elementsEqual(record.address.utf8) == true
        }
        let scheme = meta["secure"] == "true" ? "https" : "http"
        return [own ?? InstanceFacts.url(scheme: scheme, host: record.address, port: record.port)]
            + tagged.filter { $0 != own }
    }
}
