internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// An instance as Consul lists it: a node, a service on it, and the checks of both.
struct ConsulEntry {
    struct TaggedAddress: JSONRecord {
        var address = ""
        var port: UInt16 = 0

        mutating func map(_ member: inout JSONMembers) {
            member("Address", &address)
            member("Port", &port)
        }
    }

    struct Service {
        var id: String
        var name: String
        var tags: [String] = []
        var address = ""
        var port: UInt16 = 0
        var meta: [String: String] = [:]
        var weights: (passing: Int64, warning: Int64) = (1, 1)
        /// Each address under its scheme, which is where kratos looks for endpoints.
        var taggedAddresses: [String: TaggedAddress] = [:]
        var enableTagOverride = false
        var isAddressImplied = false
        var isConnectNative = false
        /// False if a client of Consul has sent no `Meta`.
        var hasMeta = true
        var index: Int64 = 1
        /// See `ConsulRecord`.
        var sentAddress: String?
        var ports: [ConsulRecord.NamedPort] = []
        var locality: [String: String]?
    }

    var node: ConsulNode
    let zone: String
    var service: Service
    var checks: [ListedCheck] = []
    /// The checks of the machine that registered the service, or that has its address.
    var machineChecks: [ListedCheck] = []
    /// False for a service of the catalog, or of another protocol.
    var hasAgent = false
    /// Whether it is listed under its address, and another machine has registered it.
    var isAway = false
    var isCopy = false

    /// For lists of checks, which clients join by their node. The other services of that node are
    /// not affected by the machine of a service that is away. Fabio takes one passing check for a
    /// healthy service, so a copy has either its machine's failures or its own checks.
    var listedChecks: [ListedCheck] {
        guard isCopy else { return checks + (isAway ? machineChecks.map(\.forOneService) : []) }
        let failing = machineChecks.filter { $0.state == .critical }
        return failing.isEmpty && !checks.isEmpty
            ? checks : (failing.isEmpty ? machineChecks : failing).map(\.forOneService)
    }

    var isPassing: Bool { (checks + machineChecks).allSatisfy { $0.state == .passing } }
}

extension ConsulEntry {
    /// Nil for an instance without host and port, unless Consul's client has registered it so.
    /// `weight`: nil for that which its client has sent.
    init?(_ instance: Instance, weight: Int64? = nil) {
        let (facts, weight) = (InstanceFacts(instance), weight ?? instance.sentWeight)
        if let record = ConsulRecord.of(instance) {
            self.init(instance, facts, record, weight: weight)
        } else if let main = facts.addresses.best(for: .any) {
            self.init(instance, facts, at: main, weight: weight)
        } else {
            return nil
        }
        service.index = ConsulIndex(at: instance.upSince.nanoseconds).value
        if instance.key.isOfNode {
            (service.id, service.name, service.tags) = (Self.ownName, Self.ownName, [])
            (hasAgent, node.meta) = (true, exchange(&service.meta, with: [:]))
        } else {
            checks = ListedCheck.all(of: instance, ConsulCheckRules(of: instance), service: service)
            guard instance.key.isOfCopy else { return }
            (isCopy, machineChecks) = (true, checks.filter(\.isOfMachine))
            checks.removeAll(where: \.isOfMachine)
        }
    }

    /// The service as which the nodes are found.
    static let ownName = "consul"

    private init(
        _ instance: Instance, _ facts: InstanceFacts, _ record: ConsulRecord, weight: Int64
    ) {
        var meta = Dictionary(facts.metadata) { $1 }
        if record.addsWeight == true { meta["weight"] = record.metaWeight }
        self.init(
            node: record.node ?? ConsulNode(name: record.address, address: record.address),
            zone: facts.zone,
            service: Service(
                id: record.id, name: facts.appid, tags: facts.tags, address: record.address,
                port: record.port, meta: meta,
                weights: (weight, record.warningWeight(of: instance, shownAs: weight)),
                taggedAddresses: record.taggedAddresses ?? [:],
                enableTagOverride: record.enableTagOverride ?? false,
                isAddressImplied: record.isAddressImplied ?? false,
                isConnectNative: record.isConnectNative ?? false,
                hasMeta: !meta.isEmpty || record.lacksMeta != true))
        (service.sentAddress, service.ports, service.locality) = (
            record.sentAddress, record.ports ?? [], record.locality
        )
        hasAgent = node.isExternal != true
        // An agent adds these to a service with an IP address.
        if hasAgent, record.isAddressImplied != true, record.sentAddress == nil,
            let ip = IPAddress(record.address)
        {
            for network in ["lan", "wan"] {
                let name = network + (ip.width == 32 ? "_ipv4" : "_ipv6")
                service.taggedAddresses[name] =
                    service.taggedAddresses[name]
                    ?? .init(address: record.address, port: record.port)
            }
        }
        isAway = ExternalIDs(instance.content)?.hosts.count != 1
        let host = hasAgent ? record.address : node.name
        for other in instance.conditions.machine?.records ?? [] {
            machineChecks += ListedCheck.all(ofRecord: other)
            guard other.describesMachine, let described = ConsulNode(of: other) else { continue }
            if other.isRegistered(at: host) || described.name == node.name {
                node = described
            } else if node.meta == nil {
                node.meta = described.meta
            }
        }
        let hosts = ExternalIDs(instance.content)?.hosts.map { String(decoding: $0, as: UTF8.self) }
        node.otherAddress = hosts?.first { IPAddress($0) != nil }
    }

    private init(
        _ instance: Instance, _ facts: InstanceFacts, at first: InstanceAddresses.Address,
        weight: Int64
    ) {
        var meta = Dictionary(facts.metadata) { $1 }
        // Spring calls an instance over TLS if it has this key.
        if first.scheme == "https", meta["secure"] == nil { meta["secure"] = "true" }
        let tagged = Set(facts.addresses.all.map(\.scheme)).subtracting([""])
            .compactMap { scheme in facts.addresses.best(for: .any) { $0.scheme == scheme } }
            .map { ($0.scheme, TaggedAddress(address: $0.url, port: $0.port)) }
        self.init(
            node: ConsulNode(name: facts.hostname, address: first.host), zone: facts.zone,
            service: Service(
                id: "\(facts.appid):\(facts.hostname)", name: facts.appid, tags: facts.tags,
                address: first.host, port: first.port, meta: meta, weights: (weight, weight),
                taggedAddresses: Dictionary(tagged) { first, _ in first }))
        node.otherAddress = facts.addresses.all.first(where: \.isIP)?.host
    }

    // MARK: Forms

    var checkValues: [ConsulValue] { checks.map { $0.value(on: node.name, of: service) } }

    /// For `health/service`.
    var healthValue: ConsulValue {
        let ofMachine = machineChecks + (hasAgent ? [.agent] : [])
        return .record([
            "Node": node.value(in: zone), "Service": service.value,
            "Checks": .list(ofMachine.map { $0.value(on: node.name, of: nil) } + checkValues),
        ])
    }

    /// For `catalog/service`: the fields of the node, and those of the service with a prefix.
    var catalogValue: ConsulValue {
        guard case .record(var fields) = node.value(in: zone) else { return .null }
        fields["NodeMeta"] = fields.removeValue(forKey: "Meta")
        for (key, value) in service.fields {
            fields[key == "Service" ? "ServiceName" : "Service" + key] = value
        }
        return ConsulValue.record(fields).adding(service.indexes).adding([
            "ServiceProxy": .record([:]), "ServiceConnect": service.connect,
        ])
    }
}

extension ConsulEntry.Service {
    fileprivate var fields: [String: ConsulValue] {
        let tagged = taggedAddresses.mapValues {
            ConsulValue.record(["Address": .text($0.address), "Port": .integer(Int64($0.port))])
        }
        var fields: [String: ConsulValue] = [
            "Kind": .text(""), "ID": .text(id), "Service": .text(name), "Tags": .texts(tags),
            "Address": .text(sentAddress ?? address), "Port": .integer(Int64(port)),
            "Meta": .texts(meta),
            "Weights": .record([
                "Passing": .integer(weights.passing), "Warning": .integer(weights.warning),
            ]), "TaggedAddresses": .map(tagged), "EnableTagOverride": .boolean(enableTagOverride),
        ]
        fields["Locality"] = locality.map { .record($0.mapValues(ConsulValue.text)) }
        if ports.isEmpty { return fields }
        fields["Ports"] = .list(
            ports.map {
                .record([
                    "Name": .text($0.name), "Port": .integer(Int64($0.port)),
                    "Default": .boolean($0.isDefault),
                ])
            })
        return fields
    }

    fileprivate var connect: ConsulValue {
        .record(isConnectNative ? ["Native": .boolean(true)] : [:])
    }

    fileprivate var indexes: [String: ConsulValue] {
        ["CreateIndex": .integer(index), "ModifyIndex": .integer(index)]
    }

    var value: ConsulValue {
        ConsulValue.record(fields).adding(indexes).adding([
            "Proxy": .record([:]), "Connect": connect, "Meta": hasMeta ? .texts(meta) : .null,
        ])
    }

    /// As it was sent: Nomad registers a service again as long as its agent shows another.
    var agentValue: ConsulValue {
        var fields = fields
        if isAddressImplied { fields["Address"] = .text("") }
        if taggedAddresses.isEmpty { fields["TaggedAddresses"] = nil }
        return .record(fields)
    }
}
