internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// A service in the body of a registration.
struct ConsulService {
    private let name: String
    let namespace: String?
    private(set) var record: ConsulRecord
    private(set) var checks: [ConsulCheck] = []
    private let tags: [String]
    private var meta: [String: String]
    /// The value of `ExternalIDs.hostsKey`.
    private var hosts: String
    /// What tells replicas with one ID apart.
    private let place: String

    /// For `agent/service/register`. `caller`: the machine that the request comes from.
    init(_ object: ConsulObject, from caller: ConsulNode) throws(Rejection) {
        try self.init(object, nameKey: "Name", caller, host: nil)
        if record.address == caller.address, caller.name != caller.address { record.node = caller }
        try readChecks(object)
    }

    /// For `catalog/register`. `host`: how instances name the machine.
    init(_ object: ConsulObject, on node: ConsulNode, host: String) throws(Rejection) {
        try self.init(object, nameKey: "Service", node, host: host)
        record.node = node.reference
    }

    /// A service of the catalog at the new address of its node. Nil if it has an address of its
    /// own, or is there already.
    init?(_ held: Instance, movedWith node: ConsulNode) {
        guard let old = ConsulRecord.of(held), old.node?.isExternal == true,
            old.isAddressImplied == true, old.address != node.address,
            let host = held.content.text(for: ExternalIDs.hostsKey)
        else { return nil }
        let facts = InstanceFacts(held)
        (name, namespace, tags) = (facts.appid, nil, facts.tags)
        (record, meta, hosts, place) = (old, Dictionary(facts.metadata) { $1 }, host, host)
        (record.address, record.node) = (node.address, node.reference)
    }

    private init(_ object: ConsulObject, nameKey: String, _ node: ConsulNode, host: String?)
        throws(Rejection)
    {
        // In the catalog, `Native` only describes a service, and asks for nothing.
        let isNative = host != nil ? try object.object("Connect")?.flag("Native") == true : false
        let mesh = ["Kind", "Proxy", "SocketPath"] + (isNative ? [] : ["Connect"])
        if let key = mesh.first(where: object.has) {
            throw .unsupported("\(key) is not supported: this registry is no service mesh")
        }
        guard let name = try object.name(nameKey) else {
            throw Rejection("Missing service name: \(object.path(of: nameKey)) is required")
        }
        let address = try Self.address(in: object)
        guard address != nil || Self.isAddress(node.address) else {
            throw Rejection("\(object.path(of: "Address")) is required: the machine has none")
        }
        (self.name, meta) = (name, try object.meta("Meta"))
        (namespace, tags) = (try object.name("Namespace"), try object.texts("Tags"))
        record = ConsulRecord(
            id: try object.name("ID") ?? name, address: address ?? node.address,
            port: UInt16(try object.integer("Port", in: 0...65_535) ?? 0),
            enableTagOverride: try object.flag("EnableTagOverride") ? true : nil,
            isAddressImplied: address == nil ? true : nil)
        if meta.isEmpty, try object.object("Meta") == nil { record.lacksMeta = true }
        record.isConnectNative = isNative ? true : nil
        hosts = host ?? ExternalIDs.hosts(address: record.address, machine: node.address)
        place = host ?? record.address
        if let sent = try object.text("Address"), sent != record.address {
            record.sentAddress = sent
        }
        try readPorts(object)
        try readLocality(object)
        try readWeights(object)
        try readTaggedAddresses(object)
    }

    static func isAddress(_ host: String) -> Bool {
        InstanceFacts.isHost(host) && host != "0.0.0.0" && host != "::"
    }

    private static func address(in object: ConsulObject) throws(Rejection) -> String? {
        guard let address = try object.text("Address") else { return nil }
        let host =
            parts(ofAddress: address).map { String(decoding: $0.host, as: UTF8.self) }
            ?? (address.first == "[" && address.last == "]"
                ? String(address.dropFirst().dropLast()) : address)
        guard isAddress(host) else {
            throw Rejection(
                "Invalid service address: \(object.path(of: "Address")) must be an IP address or a "
                    + "host name at which others reach it, got \(Message.quote(address))")
        }
        return host
    }

    /// Nil unless the address has a scheme or a port, as in `host:80` and `http://host`.
    private static func parts(ofAddress address: String) -> URLParts? {
        guard !InstanceFacts.isHost(address), !address.contains(where: \.isWhitespace),
            !address.contains("@")
        else { return nil }
        return URLParts(Array(address.utf8))
    }

    private mutating func readPorts(_ object: ConsulObject) throws(Rejection) {
        let ports = try object.objects("Ports").map { port throws(Rejection) in
            guard let name = try port.name("Name"),
                let number = try port.integer("Port", in: 1...65_535)
            else { throw Rejection("Invalid port: \(port.path) needs a Name and a Port") }
            return ConsulRecord.NamedPort(
                name: name, port: UInt16(number), isDefault: try port.flag("Default"))
        }
        if ports.isEmpty { return }
        let defaults = ports.filter(\.isDefault)
        guard defaults.count == 1, [0, defaults[0].port].contains(record.port) else {
            throw Rejection(
                "Invalid Ports: exactly one must be the Default, and Port must not differ from it")
        }
        (record.ports, record.port) = (ports, defaults[0].port)
    }

    private mutating func readLocality(_ object: ConsulObject) throws(Rejection) {
        guard let locality = try object.object("Locality"), !locality.isEmpty else { return }
        record.locality = [
            "Region": try locality.name("Region") ?? "", "Zone": try locality.name("Zone") ?? "",
        ]
    }

    /// Takes the address, the port and the machine of a service that is registered.
    mutating func keepPlace(of held: Instance, _ old: ConsulRecord) throws(Rejection) {
        guard record.isAddressImplied == true || record.address == old.address,
            [0, old.port].contains(record.port)
        else {
            throw .unsupported("only its agent can change the address or the port of a service")
        }
        (record.address, record.port, record.node) = (old.address, old.port, old.node)
        (record.isAddressImplied, record.sentAddress, record.ports) = (
            old.isAddressImplied, old.sentAddress, old.ports
        )
        hosts = held.content.text(for: ExternalIDs.hostsKey) ?? hosts
    }

    /// No record describes the machine of a mirrored copy, so the copy holds the whole description.
    mutating func describe(asCopyOn node: ConsulNode) {
        record.node = node
        if record.isAddressImplied == true { record.sentAddress = "" }
    }

    private mutating func readWeights(_ object: ConsulObject) throws(Rejection) {
        // Go's client sends the weights of the catalog even if they are zero.
        guard let weights = try object.object("Weights"), object.path.isEmpty || !weights.isEmpty
        else { return }
        guard let passing = try weights.integer("Passing", in: 1...65_535) else {
            throw Rejection("Invalid Weights: Passing must be greater than 0")
        }
        record.warningWeight = try weights.integer("Warning", in: 0...65_535) ?? 0
        if let own = meta["weight"], Balancing.validWeight(own.utf8.span) != nil { return }
        (record.metaWeight, record.addsWeight) = (meta["weight"], true)
        meta["weight"] = "\(passing * ConsulWeights.factor)"
    }

    private mutating func readTaggedAddresses(_ object: ConsulObject) throws(Rejection) {
        var tagged: [String: ConsulEntry.TaggedAddress] = [:]
        for member in try object.map("TaggedAddresses") {
            let entry = try ConsulObject(
                member.value, at: object.path(of: "TaggedAddresses.\(Message.quote(member.name))"))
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
            do throws(Rejection) {
                checks.append(try ConsulCheck(check, id: try check.name("CheckID") ?? usual))
            } catch {
                var rejection = error
                if !error.message.contains(check.path + ".") {
                    rejection.message += " (in \(check.path))"
                }
                throw rejection
            }
        }
    }

    func key(env: [UInt8], zone: [UInt8]) throws(Rejection) -> InstanceKey {
        let hostname = Self.hostname(id: record.id, at: place)
        guard
            let key = InstanceKey(
                env: env, appid: Array(name.utf8), zone: zone, hostname: hostname),
            !key.isOfMachine
        else { throw Rejection("Invalid service name") }
        return key
    }

    /// Replicas may have one ID, as each has its own agent in Consul. The place tells them apart.
    static func hostname(id: String, at place: String) -> [UInt8] {
        let whole = Array("\(id)@\(place)".utf8)
        if whole.count <= KeyField.bytesMax { return whole }
        let start = String(id.unicodeScalars.prefix(50))
        return Array("\(start)@\(String(ByteHash.common.wide(whole.span), radix: 16))".utf8)
    }

    /// All but what `ConsulCheckRules` adds.
    var parts: ConsulParts {
        let version =
            meta["version"]
            ?? tags.first { $0.hasPrefix("version=") }.map { String($0.dropFirst(8)) }
        let own: [InstanceContent.Entry] =
            [
                .init(ConsulRecord.key, json: record), .init(InstanceFacts.tagsKey, json: tags),
                .init(ExternalIDs.hostsKey, hosts),
            ] + (record.node?.alias(of: hosts) ?? [])
        return (
            Array((version ?? "").unicodeScalars.prefix(250).flatMap(\.utf8)),
            urls.map { Array($0.utf8) }, meta.map { .init($0, $1) } + own
        )
    }

    /// kratos has its endpoints as URLs in the tagged addresses. Otherwise Consul knows no scheme.
    private var urls: [String] {
        let tagged = (record.taggedAddresses ?? [:]).values.map(\.address)
            .filter { URLParts(Array($0.utf8))?.scheme.isEmpty == false }.sorted()
        let sent = record.sentAddress.flatMap(Self.parts)
        let sentScheme = sent.flatMap {
            $0.scheme.isEmpty ? nil : String(decoding: $0.scheme, as: UTF8.self)
        }
        // A port in the address counts before `Port`, and `Port` before the scheme's usual port.
        let hasPort = ["\(record.address):", "]:"].contains {
            record.sentAddress?.contains($0) == true
        }
        let port = hasPort || record.port == 0 ? sent?.port ?? 0 : record.port
        if port == 0 { return tagged.isEmpty ? [record.address] : tagged }
        let named = (record.ports ?? []).filter {
            ["http", "https", "grpc", "grpcs"].contains($0.name)
        }
        .map { InstanceFacts.url(scheme: $0.name, host: record.address, port: $0.port) }
        let others = tagged + named.filter { !tagged.contains($0) }
        let own = others.first { url in
            let parts = URLParts(Array(url.utf8))
            return parts?.port == port && parts?.host.elementsEqual(record.address.utf8) == true
        }
        let scheme = sentScheme ?? (meta["secure"] == "true" ? "https" : "http")
        return [own ?? InstanceFacts.url(scheme: scheme, host: record.address, port: port)]
            + others.filter { $0 != own }
    }
}
