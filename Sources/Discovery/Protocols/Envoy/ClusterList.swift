internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// Writes a cluster for each app of a catalog.
struct ClusterCatalog: ResponseEncoder, ListForm {
    let env: [UInt8]

    var byteCount: Int { env.count }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        guard case .catalog(let view) = outcome else {
            return StatusEncoder().encode(outcome, into: &body)
        }
        return try body.respond(from: ClusterList.self, self, of: view) {
            list, body throws(MemoryShortage) in
            try list.clusters.append(to: &body)
            return ResponseHead(resourcesOf: view.latest, digest: list.clusters.digest())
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

    init(_ form: ClusterCatalog) {}

    var byteCount: Int { clusters.byteCount }

    mutating func apply(_ diff: CatalogDiff, leadingTo view: CatalogView, in memory: ListMemory)
        throws(MemoryShortage)
    {
        for app in diff.apps
        where !app.key.packed[app.key.appid.range].elementsEqual(Node.nodesAppID) {
            guard let name = ResourceName.of(app.key) else { continue }
            var bytes: [UInt8] = []
            if app.present != nil { bytes.append(cluster: name) }
            try clusters.set(Name(bytes: name), to: bytes, in: memory)
        }
    }
}

extension ResponseHead {
    /// For resources that go on a stream, where only the version of a head matters.
    convenience init(resourcesOf latest: Int64, digest: UInt64) {
        self.init(
            status: 200, contentType: "application/x-protobuf",
            version: ListVersion(latest: latest, digest: digest, index: latest))
    }
}
