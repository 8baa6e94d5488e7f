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
        let instances = chosen(from: view, body.parts)
        if let head = refuseUnknownZone(instanceCount: instances.count, to: &body) { return head }
        let sieve = Sieve(filter, instanceCount: instances.count)
        let summary = kind == .keys ? Summary() : try writeService(instances, sieve, to: &body)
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
    private func chosen(from view: AppView, _ parts: PartCache) -> [(Instance, Int64)] {
        let all = view.zones.flatMap(\.rows).map(\.instance)
        if isOnlyZone { return all.filter { $0.zone == zone }.map { ($0, $0.reducedWeight) } }
        let used = view.balanced(for: zone, isReduced: true) {
            $0.isFromConsul || ConsulInstance.of($0, in: parts).entry != nil
        }.rows
        let zones = Set(used.lazy.map(\.instance.zone)).union([zone])
        return used.map { ($0.instance, $0.weight) }
            + all.filter { $0.status != .up && zones.contains($0.zone) }.map {
                ($0, $0.reducedWeight)
            }
    }

    private func writeService(
        _ instances: [(Instance, Int64)], _ sieve: Sieve, to body: inout ResponseBody
    )
        throws(MemoryShortage) -> Summary
    {
        // A divisor would come and go with the steps of a warm-up, and change all weights.
        let isShaped = instances.contains { $0.0.shapedWeight?.reduced != nil }
        let divisor = isShaped ? 1 : ConsulWeights.divisor(of: instances.lazy.map(\.1))
        let isSteered = isShaped || instances.contains { $0.1 != $0.0.ownWeight }
        // Without `Meta`, Spring takes 1 and kratos 100. Among Consul's own services that is as in
        // Consul, but beside the weight of another protocol it would change the shares.
        let isMixed =
            instances.contains { !$0.0.isFromConsul }
            && instances.contains { $0.0.shown.value(for: "weight") != nil }
        let (parts, showsWeight) = (body.parts, kind == .health && (isSteered || isMixed))
        let rows = instances.compactMap { instance, weight in
            listed(instance, in: parts).map { (instance: instance, decoded: $0, weight: weight) }
        }
        .filter { admits(service: $0.decoded) }
        .sorted { $0.decoded.precedes($1.decoded) }
        var summary = Summary()
        body.bytes.append("[")
        for (instance, decoded, weight) in rows {
            let item = ServiceItem(
                kind: kind, weight: weight / divisor, metaWeight: showsWeight ? weight : nil)
            let admitted = filter.map { _ in
                item.values(of: instance, decoded, in: parts).all.map { sieve.admits($0) }
            }
            if admitted?.contains(true) == false { continue }
            for (index, each) in item.bytes(of: instance, decoded, in: parts).all.enumerated()
            where admitted?[index] ?? true {
                if !exchange(&summary.isBlank, with: false) { body.bytes.append(",") }
                summary.digest = ByteHash.join(summary.digest, each.digest)
                try body.append(item: each.bytes)
            }
        }
        body.bytes.append("]")
        return summary
    }

    /// Nil if no list has the instance, or if it lacks a tag of the query.
    func listed(_ instance: Instance, in parts: PartCache) -> ConsulInstance? {
        let decoded = ConsulInstance.of(instance, in: parts)
        guard decoded.isListed, !isForPeer else { return nil }
        return tags.allSatisfy(decoded.lowercaseTags.contains) ? decoded : nil
    }

    func admits(service decoded: ConsulInstance) -> Bool {
        (state == nil || decoded.isPassing)
            && (!isForConnect || decoded.entry?.service.isConnectNative == true)
            && (nodeMeta.isEmpty || decoded.entry.map { admits($0.node) } == true)
    }

    func admits(_ node: ConsulNode) -> Bool { nodeMeta.allSatisfy { node.meta?[$0[0]] == $0[1] } }

    func hasTags(_ facts: InstanceFacts) -> Bool {
        tags.isEmpty || tags.isSubset(of: facts.tags.map { $0.lowercased() })
    }
}
