internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// A list of Consul's about a whole env. `isReusable` is false if its filter took too much work.
protocol ConsulCatalogList: MaterializedList where Form == ConsulList {
    associatedtype Key: Comparable, Sendable

    static var brackets: (start: String, end: String) { get }
    var items: EncodedList<Key> { get set }
    /// All in the zones that the query is about, listed or not.
    var instanceCount: Int { get }
    /// See `ConsulList.Summary`.
    var isBlank: Bool { get }
    /// A hash of what moves the index, although the response does not show it.
    func unshownDigest(in view: CatalogView) -> UInt64
}

/// The responses that are made from a catalog.
extension ConsulList {
    func encode(_ view: CatalogView, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        if kind == .services { return try respond(from: ServiceNames.self, view, to: &body) }
        if kind == .state || kind == .nodes {
            return try respond(from: MachineList.self, view, to: &body)
        }
        let names = MachineNames(zone: isOnlyZone ? zone : nil)
        return try body.respond(from: MachineIndex.self, names, of: view) { index, body in
            let count = index.instances.count
            if let head = refuseUnknownZone(instanceCount: count, to: &body) { return head }
            guard let machine = index.body(for: self, in: body.parts) else {
                return Sieve.refuse(replacing: &body)
            }
            body.bytes += machine.bytes
            return head(machine.summary, view.latest, view.audience)
        }
    }

    private func respond<List: ConsulCatalogList>(
        from type: List.Type, _ view: CatalogView, to body: inout ResponseBody
    ) throws(MemoryShortage) -> ResponseHead {
        try body.respond(from: type, self, of: view) { list, body throws(MemoryShortage) in
            if let head = refuseUnknownZone(instanceCount: list.instanceCount, to: &body) {
                return head
            }
            guard list.isReusable else { return Sieve.refuse(replacing: &body) }
            body.bytes.append(List.brackets.start)
            try list.items.append(to: &body)
            body.bytes.append(List.brackets.end)
            let digest = list.items.digest() ^ list.unshownDigest(in: view)
            let summary = Summary(digest: digest, isBlank: list.isBlank)
            return head(summary, view.latest, view.audience)
        }
    }

    func isInZone(_ key: InstanceKey) -> Bool {
        !isOnlyZone || zone.holdsSame(as: key.packed.span.extracting(key.zone.range))
    }
}
