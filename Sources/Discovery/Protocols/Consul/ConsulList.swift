internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// Chooses the instances of a view that a Consul client asks for, and writes them.
struct ConsulList: ResponseEncoder {
    enum Kind { case health, checks, catalog, state, services, nodes, keys }

    static let contentType = "application/json"

    let kind: Kind
    /// The data centre asked for, or else the node's.
    let zone: [UInt8]
    /// False if no data centre is named. Then schedules and the fallback to other zones apply.
    let isOnlyZone: Bool
    /// In lower case. An instance needs all of them.
    let tags: Set<String>
    /// Nil: any. For `health`, only passing.
    let state: String?

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        switch outcome {
        case .apps(let views, _) where views.count == 1:
            if kind == .keys { return head(status: 404, index: views[0].latest) }
            try write(chosen(from: views[0]), to: &body)
            return head(status: 200, index: views[0].latest)
        case .catalog(let view):
            let instances = view.apps.filter { !Node.isNodesApp($0.key.packed.span) }
                .flatMap(\.instances).filter { !isOnlyZone || $0.zone == zone }
            try write(instances.map { ($0, $0.weight) }, to: &body)
            return head(status: 200, index: view.latest)
        default: return StatusEncoder().encode(outcome, into: &body)
        }
    }

    /// Critical instances are listed with the zones in use, as Consul lists them with its own.
    private func chosen(from view: AppView) -> [(Instance, Int64)] {
        let all = view.zones.flatMap(\.rows).map(\.instance)
        if isOnlyZone { return all.filter { $0.zone == zone }.map { ($0, $0.weight) } }
        let used = view.balanced(for: zone) {
            $0.isFromConsul || !InstanceFacts($0).addresses.isEmpty
        }
        .rows
        let zones = Set(used.map(\.instance.zone) + [zone])
        return used.map { ($0.instance, $0.weight) }
            + all.filter { $0.status != .up && zones.contains($0.zone) }.map { ($0, $0.weight) }
    }

    private func write(_ instances: [(Instance, Int64)], to body: inout ResponseBody)
        throws(MemoryShortage)
    {
        let divisor = ConsulWeights.divisor(of: instances.lazy.map(\.1))
        // Unlike a lazy collection, a lazy sequence makes each entry only once.
        let entries = AnySequence(instances).lazy.compactMap { entry($0, $1 / divisor) }
        switch kind {
        case .health: try body.append(jsonList: entries.filter { state == nil || $0.isPassing })
        case .checks, .state:
            try body.append(
                jsonList: entries.flatMap(\.checks).filter { $0.status == state ?? $0.status })
        case .catalog: try body.append(jsonList: entries.map(ConsulCatalogEntry.init))
        case .nodes:
            let nodes = Dictionary(entries.map { ($0.node.id, $0.node) }) { first, _ in first }
            try body.append(jsonList: nodes.values.sorted { ($0.name, $0.id) < ($1.name, $1.id) })
        case .services:
            var tags: [String: Set<String>] = [:]
            for (instance, _) in instances {
                let facts = InstanceFacts(instance)
                if isListed(instance, facts) {
                    tags[facts.appid, default: []].formUnion(facts.tags)
                }
            }
            body.append(json: tags.mapValues { $0.sorted() })
        case .keys: break
        }
    }

    private func entry(_ instance: Instance, _ weight: Int64) -> ConsulEntry? {
        let facts = InstanceFacts(instance)
        return isListed(instance, facts) ? ConsulEntry(instance, facts, weight: weight) : nil
    }

    /// Drained instances never are, and waiting ones only where Consul's own state makes them wait:
    /// some clients call critical instances.
    private func isListed(_ instance: Instance, _ facts: InstanceFacts) -> Bool {
        let isShown = instance.availability.causes.allSatisfy { cause in
            switch cause {
            case .client: ConsulChecks(of: instance).status == .waiting
            case .maintenance, .crash, .check: true
            case .drain, .override: false
            }
        }
        guard isShown, instance.isFromConsul || !facts.addresses.isEmpty else { return false }
        return tags.isEmpty || tags.isSubset(of: facts.tags.map { $0.lowercased() })
    }

    /// Go's client reads the index only if the other two headers are there.
    private func head(status: Int, index: Int64) -> ResponseHead {
        ResponseHead(
            status: status, contentType: Self.contentType,
            headers: [
                ("X-Consul-Index", "\(index)"), ("X-Consul-Knownleader", "true"),
                ("X-Consul-Lastcontact", "0"),
            ])
    }
}

extension Instance {
    var zone: [UInt8] { Array(key.packed[key.zone.range]) }
    fileprivate var isFromConsul: Bool { shown.value(for: ConsulRecord.key) != nil }
}
