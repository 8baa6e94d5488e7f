internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// Writes a cluster for each app of a catalog. It leaves out `infra.discovery`, and apps that can
/// have no resource name, such as those with `?` in their appid.
struct ClusterCatalog: ResponseEncoder, ListForm {
    let env: [UInt8]
    let quota: ClusterQuota

    var byteCount: Int { env.count }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        guard case .catalog(let view) = outcome else {
            return StatusEncoder().encode(outcome, into: &body)
        }
        return try body.respond(from: ClusterList.self, self, of: view) {
            list, body throws(MemoryShortage) in
            ResponseHead(
                resourcesOf: view.latest, digest: try list.clusters.append(to: &body),
                isPartial: !list.leftOut.isEmpty)
        }
    }
}

private struct ClusterList: MaterializedList {
    struct Name: Comparable {
        let bytes: [UInt8]

        static func < (one: Name, other: Name) -> Bool {
            one.bytes.lexicographicallyPrecedes(other.bytes)
        }
    }

    var clusters = EncodedList<Name>(separator: [])
    private let quota: ClusterQuota
    private var names: Set<[UInt8]> = []
    /// The cost of `names`, by `ClusterQuota`.
    private var cost = 0
    private(set) var leftOut: Set<[UInt8]> = []

    init(_ form: ClusterCatalog) { quota = form.quota }

    var byteCount: Int { clusters.byteCount + cost }

    mutating func apply(_ diff: CatalogDiff, leadingTo view: CatalogView, in memory: ListMemory)
        throws(MemoryShortage)
    {
        var changed: Set<[UInt8]> = []
        for app in diff.apps
        where !app.key.packed[app.key.appid.range].elementsEqual(Node.nodesAppID) {
            guard let name = ResourceName.of(app.key), names.contains(name) != (app.present != nil)
            else { continue }
            changed.insert(name)
            cost += ClusterQuota.cost(of: name) * (app.present == nil ? -1 : 1)
        }
        if changed.isEmpty { return }
        names.formSymmetricDifference(changed)
        let over = cost > quota.costMax ? names.subtracting(quota.choose(from: names)) : []
        for name in changed.union(exchange(&leftOut, with: over).symmetricDifference(over)) {
            var bytes: [UInt8] = []
            if names.contains(name), !over.contains(name) { bytes.append(cluster: name) }
            try clusters.set(Name(bytes: name), to: bytes, in: memory)
        }
    }
}

extension ResponseHead {
    /// For resources that go on a stream, where only the version of a head matters.
    convenience init(resourcesOf latest: Int64, digest: UInt64, isPartial: Bool = false) {
        self.init(
            status: 200, contentType: "application/x-protobuf",
            version: ListVersion(
                latest: latest, digest: digest, index: latest, isPartial: isPartial))
    }
}
