internal import DiscoveryCore
internal import DiscoveryFilter
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Chooses the instances of a view that a Consul client asks for, and writes them.
struct ConsulList: ResponseEncoder, ListForm {
    enum Kind: Hashable {
        /// Lists of one service.
        case health, checks, catalog
        case state, services, nodes, keys
        /// Lists of one node.
        case nodeChecks, nodeMap, nodeList
    }

    /// What was written.
    struct Summary {
        var digest: UInt64 = 0
        /// Whether it has no service, and no machine but those of the registry.
        var isBlank = true
    }

    static let contentType = "application/json"
    static let unknownZone = "No path to datacenter"

    let kind: Kind
    let versions: ListVersions
    /// The data centre asked for, or else the node's.
    var zone: [UInt8]
    /// False if no data centre is named. Then schedules and the fallback to other zones apply.
    let isOnlyZone: Bool
    /// Whether the data centre has no node. It may have instances all the same.
    var isZoneUnknown = false
    /// In lower case. An instance needs all of them.
    var tags: Set<String> = []
    /// Nil: any. For `health`, only passing.
    var state: String?
    var filter: Filter?
    /// A node needs all of these pairs.
    var nodeMeta: [[String]] = []
    /// Whether the query is for the services of a cluster peering, of which there are none.
    var isForPeer = false
    /// Whether only services that speak Connect themselves are listed. There are no proxies.
    var isForConnect = false
    var env: [UInt8] = []
    /// The service or the node.
    var name = ""
    /// The caller's machine, if that is the node asked for.
    var agent: ConsulNode?

    var byteCount: Int {
        var count = zone.count + env.count + name.utf8.count + (filter?.byteCount ?? 0)
        for text in Array(tags) + nodeMeta.joined() { count += text.utf8.count + 96 }
        return count
    }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        switch outcome {
        case .apps(let views, _) where views.count == 1: return try encode(views[0], 0, into: &body)
        case .catalog(let view):
            guard [.health, .checks, .catalog].contains(kind),
                let app = AppKey(env: env, appid: Array(name.utf8))
            else { return try encode(view, into: &body) }
            return try encode(view.merging(spellingsOf: app), view.audience, into: &body)
        default: return StatusEncoder().encode(outcome, into: &body)
        }
    }

    private func encode(_ view: AppView, _ audience: Int, into body: inout ResponseBody)
        throws(MemoryShortage) -> ResponseHead
    {
        let instances = chosen(from: view)
        if let head = refuseUnknownZone(instanceCount: instances.count, to: &body) { return head }
        let sieve = Sieve(filter, instanceCount: instances.count)
        let summary =
            kind == .keys ? Summary() : try write(instances, of: view.app, sieve, to: &body)
        return sieve.refusal(replacing: &body) ?? head(summary, view.latest, audience)
    }

    func refuseUnknownZone(instanceCount: Int, to body: inout ResponseBody) -> ResponseHead? {
        guard isZoneUnknown, instanceCount == 0 else { return nil }
        body.bytes += Self.unknownZone.utf8
        return ResponseHead(status: 500, contentType: ResponseHead.text)
    }

    /// `latest`, `audience`: those of the view.
    func head(_ summary: Summary, _ latest: Int64, _ audience: Int) -> ResponseHead {
        // With the zone in the digest, nodes mostly agree on the index of equal lists of two zones.
        let digest = ByteHash.join(summary.digest, isOnlyZone ? ByteHash.common.wide(zone.span) : 0)
        var anyZone = self
        (anyZone.zone, anyZone.isZoneUnknown, anyZone.agent) = ([], false, nil)
        let version = versions.update(self, of: [anyZone.hashValue, audience]) {
            ConsulIndex.version(
                latest: latest, digest: digest, isBlank: summary.isBlank, after: $0, beside: $1)
        }
        return ResponseHead(consul: kind == .keys ? 404 : 200, version)
    }

    /// Critical instances are listed with the zones in use, as Consul lists them with its own.
    private func chosen(from view: AppView) -> [(Instance, Int64)] {
        if isOnlyZone {
            return view.zones.filter { $0.name == zone }.flatMap(\.rows)
                .map { ($0.instance, $0.instance.reducedWeight) }
        }
        let used = view.balanced(for: zone, isReduced: true, where: \.hasEntry).rows
        var (chosen, zones) = (used.map { ($0.instance, $0.weight) }, [zone])
        for (instance, _) in chosen where !zones.contains(where: instance.isIn) {
            zones.append(instance.zone)
        }
        for each in view.zones where zones.contains(each.name) {
            for row in each.rows where row.instance.status != .up {
                chosen.append((row.instance, row.instance.reducedWeight))
            }
        }
        return chosen
    }

    /// By node and ID, as in Consul.
    private struct Order: Comparable {
        let node: String
        let id: String

        static func < (one: Order, other: Order) -> Bool {
            (one.node, one.id) < (other.node, other.id)
        }
    }

    private func write(
        _ instances: [(Instance, Int64)], of app: AppKey, _ sieve: Sieve,
        to body: inout ResponseBody
    ) throws(MemoryShortage) -> Summary {
        // A divisor would come and go with the steps of a warm-up, and change all weights.
        let isShaped = instances.contains { $0.0.shapedWeight?.reduced != nil }
        let divisor = isShaped ? 1 : ConsulWeights.divisor(of: instances.map(\.1))
        let isSteered = isShaped || instances.contains { $0.1 != $0.0.ownWeight }
        // Without `Meta`, Spring takes 1 and kratos 100. Among Consul's own services that is as in
        // Consul, but beside the weight of another protocol it would change the shares.
        let isMixed =
            instances.contains { $0.0.hasWeight } && instances.contains { !$0.0.isFromConsul }
        let showsWeight = kind == .health && (isSteered || isMixed)
        let common = UInt64(truncatingIfNeeded: showsWeight ? -divisor : divisor)
        let rows = instances.map {
            ListRow($0, variant: ByteHash.join(UInt64(truncatingIfNeeded: $1), common))
        }
        var items = try body.items(of: rows, in: app, as: unfiltered) { index in
            let (instance, weight) = instances[index]
            return item(of: instance, weight: weight / divisor, inMeta: showsWeight ? weight : nil)
        }
        body.bytes.append("[")
        let (digest, shown) = try sieve.append(&items, to: &body)
        body.bytes.append("]")
        return Summary(digest: digest, isBlank: shown.count == 0)
    }

    /// Spring and kratos read the weight from `Meta`.
    private func item(of instance: Instance, weight: Int64, inMeta metaWeight: Int64?)
        -> (order: Order, bytes: [UInt8])?
    {
        guard var entry = entry(of: instance, weight: weight), admits(service: entry) else {
            return nil
        }
        if let metaWeight {
            (entry.service.meta["weight"], entry.service.hasMeta) = ("\(metaWeight)", true)
        }
        let values =
            kind == .checks
            ? entry.checkValues : [kind == .health ? entry.healthValue : entry.catalogValue]
        let bytes = Array(values.map(\.bytes).joined(separator: ",".utf8))
        return (Order(node: entry.node.name, id: entry.service.id), bytes)
    }

    /// The form of the list from which every filter selects.
    var unfiltered: ConsulList {
        var all = self
        (all.filter, all.isZoneUnknown) = (nil, false)
        return all
    }

    /// False if no list has the instance, or if it lacks a tag of the query. Instances that an
    /// operator keeps out are in no list, and waiting ones only where Consul's own state makes them
    /// wait: some clients call critical instances.
    func lists(_ instance: Instance) -> Bool {
        guard !isForPeer, instance.hasEntry, hasTags(instance) else { return false }
        return instance.availability.causes.allSatisfy { cause in
            switch cause {
            case .client: ConsulCheckRules(of: instance).status == .waiting
            case .maintenance, .crash, .check, .machine: true
            case .drain, .evacuation, .split, .override, .superseded: false
            }
        }
    }

    /// Nil unless the query `lists` the instance. `weight`: nil for that which its client has sent.
    func entry(of instance: Instance, weight: Int64? = nil) -> ConsulEntry? {
        lists(instance) ? ConsulEntry(instance, weight: weight) : nil
    }

    func admits(service entry: ConsulEntry) -> Bool {
        (state == nil || entry.isPassing) && (!isForConnect || entry.service.isConnectNative)
            && admits(entry.node)
    }

    func admits(_ node: ConsulNode) -> Bool { nodeMeta.allSatisfy { node.meta?[$0[0]] == $0[1] } }

    func hasTags(_ instance: Instance) -> Bool {
        tags.isEmpty || tags.isSubset(of: InstanceFacts.tags(of: instance).map { $0.lowercased() })
    }
}
