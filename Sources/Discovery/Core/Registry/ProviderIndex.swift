/// Finds the instances of one app that stand for the same provider: those with the same original
/// hostname, or with the same host and port. Only an app that has had a mirrored copy has an index.
struct ProviderIndex {
    /// Own registrations come before copies. Never walked.
    private var table: [UInt64: [Slot]] = [:]

    /// The name by hostname comes first.
    static func names(of instance: Instance) -> [UInt64] {
        let hash = ByteHash.common
        let addresses = instance.content.addresses.map { address in
            let parts = URLParts(address)
            let host = parts?.host ?? address[...]
            return ByteHash.join(hash.wide(host.span), UInt64(parts?.port ?? 0))
        }
        let hostname = instance.key.originalHostname
        return [hash.wide(hostname.span)] + Set(addresses).sorted()
    }

    subscript(name: UInt64) -> [Slot] { table[name] ?? [] }

    mutating func insert(_ instance: Instance, at slot: Slot) {
        let isCopy = instance.key.isOfCopy
        for name in Self.names(of: instance) {
            let position = isCopy ? self[name].count : 0
            table[name, default: []].insert(slot, at: position)
        }
    }

    mutating func remove(_ instance: Instance, at slot: Slot) {
        for name in Self.names(of: instance) {
            table[name]?.removeAll { $0 == slot }
            if table[name]?.isEmpty == true { table[name] = nil }
        }
    }
}

extension Registry {
    /// The mirrored copies whose listing depends on the instance, also the instance itself.
    func copies(affectedBy instance: Instance, in app: AppIndex) -> [Slot] {
        guard let index = apps[Int(app)].providers else { return [] }
        let names = ProviderIndex.names(of: instance).prefix(instance.key.isOfCopy ? 1 : .max)
        return Set(names.flatMap { index[$0] }).sorted().filter { self[$0].key.isOfCopy }
    }

    /// A provider's own registration wins, unless it has failed and the mirror has written the copy
    /// later: the provider has then gone back to the source. Of one copy in two zones, the newer
    /// wins.
    func isSuperseded(_ slot: Slot) -> Bool {
        let copy = self[slot]
        guard copy.key.isOfCopy, let index = apps[Int(app(of: slot))].providers else {
            return false
        }
        let names = ProviderIndex.names(of: copy)
        let own = names.flatMap { index[$0].prefix { !self[$0].key.isOfCopy } }.map { self[$0] }
        if own.contains(where: { !$0.isCritical || $0.registered >= copy.registered }) {
            return true
        }
        return index[names[0]].map { self[$0] }.contains { other in
            guard other.key.isOfCopy else { return false }
            if other.version != copy.version { return other.version > copy.version }
            return other.key.packed.precedes(copy.key.packed)
        }
    }
}
