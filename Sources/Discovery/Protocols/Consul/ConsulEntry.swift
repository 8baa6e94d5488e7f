internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// An instance as `health/service` lists it: a node, a service on it, and its checks.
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

    struct TaggedAddress: Codable {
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
        let enableTagOverride: Bool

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
        let notes: String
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

    var isPassing: Bool { checks.allSatisfy { $0.status == Health.State.passing.name } }

    /// Nil for an instance without host and port, unless Consul's client has registered it so.
    init?(_ instance: Instance, _ facts: InstanceFacts, weight: Int64) {
        var meta = Dictionary(facts.metadata) { $1 }
        if let record = ConsulRecord.of(instance) {
            if record.addsWeight == true { meta["weight"] = nil }
            node = Self.machine(record.address, at: record.address, in: facts.zone)
            service = Service(
                id: record.id, name: facts.appid, tags: facts.tags, address: record.address,
                port: record.port, meta: meta,
                weights: [
                    "Passing": weight,
                    "Warning": record.warningWeight(of: instance, shownAs: weight),
                ],
                taggedAddresses: record.taggedAddresses ?? [:],
                enableTagOverride: record.enableTagOverride ?? false)
            checks = Self.checks(of: instance, ConsulChecks(of: instance), node, service)
            return
        }
        guard let first = facts.addresses.first else { return nil }
        // Spring calls an instance over TLS if it has this key.
        if first.scheme == "https", meta["secure"] == nil { meta["secure"] = "true" }
        let tagged = facts.addresses.filter { !$0.scheme.isEmpty }
            .map { ($0.scheme, TaggedAddress(address: $0.url, port: $0.port)) }
        node = Self.machine(facts.hostname, at: first.host, in: facts.zone)
        service = Service(
            id: "\(facts.appid):\(facts.hostname)", name: facts.appid, tags: facts.tags,
            address: first.host, port: first.port, meta: meta,
            weights: ["Passing": weight, "Warning": weight],
            taggedAddresses: Dictionary(tagged) { first, _ in first }, enableTagOverride: false)
        var own = ConsulChecks()
        own.all = [ConsulCheck(id: "service:\(service.id)")]
        checks = Self.checks(of: instance, own, node, service)
    }

    /// One check stands for all those of an instance that another protocol has registered.
    private static func checks(
        of instance: Instance, _ own: ConsulChecks, _ node: Machine, _ service: Service
    ) -> [Check] {
        func check(_ check: ConsulCheck, _ status: String, _ output: String) -> Check {
            Check(
                node: node.name, id: check.id,
                name: check.name ?? "Service '\(service.name)' check",
                status: status, notes: check.notes ?? "", output: output, serviceID: service.id,
                serviceName: service.name, serviceTags: service.tags)
        }
        let health = instance.conditions.health
        let all =
            own.all.isEmpty && health != nil ? [ConsulCheck(id: "service:\(service.id)")] : own.all
        var checks = all.map { each in
            let found = health?.narrowed(to: each.position)
            // `?passing` leaves warnings out, but the node warns so as to take nobody out. To
            // Consul only status 429 is a warning.
            let isDoubt = found?.state == .warning && found?.reason.isOverload != true
            let state = isDoubt ? .passing : found?.state ?? .passing
            if let report = each.report,
                report.status == Health.State.critical.name || state != .critical
            {
                return check(each, report.status, report.output)
            }
            return check(each, state.name, String(decoding: found?.markText ?? [], as: UTF8.self))
        }
        if let reason = instance.orders.maintenance {
            let maintenance = ConsulCheck(
                id: "_service_maintenance:\(service.id)", name: "Service Maintenance Mode",
                notes: String(decoding: reason, as: UTF8.self))
            checks.append(check(maintenance, Health.State.critical.name, ""))
        }
        return checks
    }

    private static func machine(_ name: String, at address: String, in zone: String) -> Machine {
        Machine(id: uuid(of: "\(zone)\n\(name)"), name: name, address: address, datacenter: zone)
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
