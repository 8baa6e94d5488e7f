/// Finds the services that have moved away without a deregistration, as containers do.
///
/// A service has moved once its ID has registered at another machine, and another app has taken its
/// host and port. Its checks cannot show that, because the other app passes them.
struct MovedServices {
    private static let candidatesMax = 100

    private let hash: ByteHash
    /// The services with an ID by their `endpoint`, oldest first. Never walked.
    private var byEndpoint: [UInt64: [Slot]] = [:]
    private var count = 0

    init(hashSeed: UInt64) { hash = ByteHash(seed: hashSeed) }

    var byteCount: Int { count * 100 }

    /// `old` is nil for a new instance, and `new` for one that goes.
    mutating func update(
        _ slot: Slot, _ key: InstanceKey, from old: InstanceContent?, to new: InstanceContent?
    ) {
        let (before, after) = (endpoint(of: key, old), endpoint(of: key, new))
        if before == after { return }
        if let before {
            byEndpoint[before]?.removeAll { $0 == slot }
            if byEndpoint[before]?.isEmpty == true { byEndpoint[before] = nil }
            count -= 1
        }
        if let after {
            byEndpoint[after, default: []].append(slot)
            count += 1
        }
    }

    /// The services that have moved away, among those that this registration concerns.
    /// `isAtItsAddress`: whether a service can be believed to have the host and port that it names.
    func moved(
        shownBy slot: Slot, _ ids: ServiceIDIndex, _ registry: Registry,
        isAtItsAddress: (Slot) -> Bool
    ) -> [Slot] {
        let (sameID, samePort) = rivals(of: registry[slot], ids)
        let oldest = sameID.prefix(Self.candidatesMax) + samePort.prefix(Self.candidatesMax)
        return Set(oldest).sorted().filter { hasMoved($0, ids, registry, isAtItsAddress) }
    }

    private func hasMoved(
        _ slot: Slot, _ ids: ServiceIDIndex, _ registry: Registry, _ isAtItsAddress: (Slot) -> Bool
    ) -> Bool {
        let (since, app) = (registry[slot].registered, registry.app(of: slot))
        let (sameID, samePort) = rivals(of: registry[slot], ids)
        // The apps of one process share a port. They start together, and may register again later.
        let isTaken = samePort.suffix(Self.candidatesMax).contains {
            let start = min(registry[$0].upSince, registry[$0].registered)
            return registry.app(of: $0) != app && start - since >= TimeSpan.minute
                && isAtItsAddress($0)
        }
        return isTaken
            && sameID.contains { registry.app(of: $0) == app && registry[$0].registered > since }
    }

    /// The services with the same ID, and those with the same host and port, oldest first.
    private func rivals(of service: Instance, _ ids: ServiceIDIndex) -> ([Slot], [Slot]) {
        let key = service.key
        guard let id = ExternalIDs(service.content)?.ids.first,
            let endpoint = endpoint(of: key, service.content)
        else { return ([], []) }
        let subject = ids.subject(env: key.packed.span.extracting(key.env.range), id: id.span)
        return (ids.slots(of: subject), byEndpoint[endpoint] ?? [])
    }

    /// The hash of a service's host and port. Each zone may have a private network of its own.
    private func endpoint(of key: InstanceKey, _ content: InstanceContent?) -> UInt64? {
        guard let content, ExternalIDs(content)?.ids.isEmpty == false,
            let url = content.addresses.first.flatMap(URLParts.init)
        else { return nil }
        let parts = [key.packed[key.env.range], key.packed[key.zone.range], url.host]
        return parts.reduce(UInt64(url.port)) { ByteHash.join($0, hash.wide($1.span)) }
    }
}
