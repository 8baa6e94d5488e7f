internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The responses that are made from a catalog.
extension ConsulList {
    func encode(_ view: CatalogView, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        if kind == .services { return try respondWithNames(view, to: &body) }
        if kind == .state || kind == .nodes { return try respondWithMachines(view, to: &body) }
        let names = MachineNames(zone: isOnlyZone ? zone : nil)
        return try body.respond(from: MachineIndex.self, names, of: view) { index, body in
            let count = index.instances.count
            if let head = refuseUnknownZone(instanceCount: count, to: &body) { return head }
            guard let machine = index.body(for: self) else {
                return Sieve.refuse(replacing: &body)
            }
            body.bytes += machine.bytes
            return head(machine.summary, view.latest, view.audience)
        }
    }

    /// Spring Boot Admin and APISIX read the instances of a service only when this index moves.
    private func respondWithNames(_ view: CatalogView, to body: inout ResponseBody)
        throws(MemoryShortage) -> ResponseHead
    {
        try body.respond(from: ServiceNames.self, self, of: view) {
            list, body throws(MemoryShortage) in
            if let head = refuseUnknownZone(instanceCount: list.instanceCount, to: &body) {
                return head
            }
            guard list.isReusable else { return Sieve.refuse(replacing: &body) }
            body.bytes.append("{")
            let digest = try list.items.append(to: &body) ^ list.places ^ view.schedulesDigest
            body.bytes.append("}")
            let summary = Summary(digest: digest, isBlank: list.items.count == 0)
            return head(summary, view.latest, view.audience)
        }
    }

    private func respondWithMachines(_ view: CatalogView, to body: inout ResponseBody)
        throws(MemoryShortage) -> ResponseHead
    {
        try body.respond(from: MachineList.self, unfiltered, of: view) {
            list, body throws(MemoryShortage) in
            if let head = refuseUnknownZone(instanceCount: list.instanceCount, to: &body) {
                return head
            }
            // A filter reads bytes in an eighth of the time that encoding them takes.
            guard filter == nil || body.allows(work: list.items.encodedBytes / 8) else {
                return ResponseHead(status: 503, contentType: ResponseHead.text)
            }
            let sieve = Sieve(filter, instanceCount: list.instanceCount)
            body.bytes.append("[")
            let (digest, shown) = try sieve.append(&list.items, to: &body)
            body.bytes.append("]")
            // Fabio reads the instances of a service only when the index of the checks moves.
            let summary = Summary(
                digest: digest ^ (kind == .state ? view.schedulesDigest : 0),
                isBlank: shown.keys.allSatisfy(list.isUnused))
            return sieve.refusal(replacing: &body) ?? head(summary, view.latest, view.audience)
        }
    }

    func isInZone(_ key: InstanceKey) -> Bool {
        !isOnlyZone || zone.holdsSame(as: key.packed.span.extracting(key.zone.range))
    }
}
