/// Lists each provider once, although a node may hold both its own registration and a
/// `MirroredCopy`. Each node derives from what it holds whether the copy is unlisted, so the change
/// from one to the other needs no write, and a list never has both.
struct MirroredCopies {
    var addressesOverlap: Bool
    /// Only for apps that have had a copy. Never walked.
    private var indices: [AppIndex: ProviderIndex] = [:]

    init(addressesOverlap: Bool) { self.addressesOverlap = addressesOverlap }

    @inline(__always)
    var isEmpty: Bool { indices.isEmpty }

    @inline(__always)
    func concern(_ app: AppIndex) -> Bool { !indices.isEmpty && indices[app] != nil }

    /// Called when the registry has the change. `old` is nil for a new instance, and `new` for one
    /// that has gone.
    mutating func update(
        _ slot: Slot, in app: AppIndex, from old: Instance?, to new: Instance?,
        _ registry: Registry
    ) {
        guard concern(app) else {
            if old == nil, new?.key.isOfCopy == true { indices[app] = ProviderIndex(app, registry) }
            return
        }
        if let old, let new, old.content.hasSameAddresses(as: new.content) { return }
        if let old { indices[app]?.remove(old, at: slot) }
        if let new { indices[app]?.insert(new, at: slot) }
        if indices[app]?.isEmpty == true { indices[app] = nil }
    }

    /// The instances whose listing may depend on this instance.
    func counterparts(
        of key: InstanceKey, _ content: InstanceContent, in app: AppIndex, _ registry: Registry
    ) -> [Slot] {
        guard let index = indices[app] else { return [] }
        let names = ProviderIndex.names(of: key, content)
        // Thousands of copies may share the address of a load balancer.
        let isCopy = key.isOfCopy
        let byAddress = names.dropFirst().flatMap {
            index[$0].prefix { !isCopy || !registry[$0].key.isOfCopy }
        }
        return Set(index[names[0]] + byAddress).sorted()
    }

    /// Whether the instance is a copy that gives way to its provider's own registration, whatever
    /// the state of that registration. If two zones have a copy with the same hostname, the
    /// provider has moved, and the older copy gives way.
    func isSuperseded(_ slot: Slot, _ registry: Registry) -> Bool {
        let (copy, one) = (registry[slot], registry[slot].key)
        guard one.isOfCopy else { return false }
        return counterparts(of: one, copy.content, in: registry.app(of: slot), registry).contains {
            rival in
            let (other, two) = (registry[rival], registry[rival].key)
            guard two.isOfCopy else { return isCopy(copy, of: two, other.content) }
            guard one.packed[one.hostname.range] == two.packed[two.hostname.range] else {
                return false
            }
            if other.version != copy.version { return other.version > copy.version }
            return two.packed.precedes(one.packed)
        }
    }

    /// Whether a registration takes the place of a copy that is in traffic. The source's checks
    /// then count as passed, or the provider would be missing until its first check here.
    func hasServingCopy(of key: InstanceKey, _ content: InstanceContent, _ registry: Registry)
        -> Bool
    {
        guard let app = registry.findApp(key.app.packed.span) else { return false }
        return counterparts(of: key, content, in: app, registry).map { registry[$0] }.contains {
            $0.key != key && $0.key.isOfCopy && $0.status == .up && isCopy($0, of: key, content)
        }
    }

    /// The two share a name of the `ProviderIndex`. Within one protocol, different IDs are
    /// different services, even at one port. Between protocols, only the port can tell.
    private func isCopy(_ copy: Instance, of key: InstanceKey, _ content: InstanceContent) -> Bool {
        if addressesOverlap, copy.key.packed[copy.key.zone.range] != key.packed[key.zone.range] {
            return false
        }
        let names = [copy.key.originalHostname, key.originalHostname]
        let ids = names.map { $0[..<($0.lastIndex(of: UInt8(ascii: "@")) ?? $0.endIndex)] }
        if ids[0] == ids[1] || ids[0] == ids[1] + MirroredCopy.idSuffix.utf8 { return true }
        let isOfOneProtocol = [ExternalIDs.hostsKey, Instance.eurekaKey].contains {
            copy.content.value(for: $0) != nil && content.value(for: $0) != nil
        }
        return !isOfOneProtocol && copy.content.addresses.contains { URLParts($0) != nil }
    }
}

/// Finds the instances of one app that may stand for the same provider: those with the same
/// original hostname, or with the same host and port.
private struct ProviderIndex {
    /// Own registrations come before copies. Never walked.
    private var table: [UInt64: [Slot]] = [:]

    init(_ app: AppIndex, _ registry: Registry) {
        let listed = registry.apps[Int(app)].zones.flatMap { $0.members.map(\.slot) }
        let unlisted = registry.apps[Int(app)].unlisted.keys.compactMap { registry.find($0) }
        for slot in listed + unlisted.sorted() { insert(registry[slot], at: slot) }
    }

    /// The name by hostname comes first.
    static func names(of key: InstanceKey, _ content: InstanceContent) -> [UInt64] {
        let hash = ByteHash.common
        let addresses = content.addresses.map { address in
            let parts = URLParts(address)
            let host = parts?.host ?? address[...]
            return ByteHash.join(hash.wide(host.span), UInt64(parts?.port ?? 0))
        }
        let hostname = key.originalHostname
        return [hash.wide(hostname.span)] + Set(addresses).sorted()
    }

    var isEmpty: Bool { table.isEmpty }

    subscript(name: UInt64) -> [Slot] { table[name] ?? [] }

    mutating func insert(_ instance: Instance, at slot: Slot) {
        let isCopy = instance.key.isOfCopy
        for name in Self.names(of: instance.key, instance.content) {
            let position = isCopy ? self[name].count : 0
            table[name, default: []].insert(slot, at: position)
        }
    }

    mutating func remove(_ instance: Instance, at slot: Slot) {
        for name in Self.names(of: instance.key, instance.content) {
            table[name]?.removeAll { $0 == slot }
            if table[name]?.isEmpty == true { table[name] = nil }
        }
    }
}
