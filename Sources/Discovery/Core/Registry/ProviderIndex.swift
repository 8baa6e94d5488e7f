/// Finds the instances of one app that may stand for the same provider: those with the same
/// original hostname, or with the same host and port. Only an app that has had a mirrored copy has
/// an index.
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
    /// The instances whose listing may depend on this instance.
    func counterparts(of instance: Instance, in app: AppIndex) -> [Slot] {
        guard let index = apps[Int(app)].providers else { return [] }
        let names = ProviderIndex.names(of: instance)
        // Thousands of copies may share the address of a load balancer.
        let isCopy = instance.key.isOfCopy
        let byAddress = names.dropFirst().flatMap {
            index[$0].prefix { !isCopy || !self[$0].key.isOfCopy }
        }
        return Set(index[names[0]] + byAddress).sorted()
    }

    /// Whether another instance is listed for the provider. Of one copy in two zones, the newer
    /// copy is.
    func isSuperseded(_ slot: Slot) -> Bool {
        let (instance, isCopy) = (self[slot], self[slot].key.isOfCopy)
        guard isCopy || instance.isCritical else { return false }
        return counterparts(of: instance, in: app(of: slot)).contains { rival in
            let other = self[rival]
            switch (isCopy, other.key.isOfCopy) {
            case (false, false): return false
            case (false, true):
                return other.isCopy(of: instance) && other.outlives(instance)
                    && !isSuperseded(rival)
            case (true, false): return instance.isCopy(of: other) && !instance.outlives(other)
            case (true, true):
                let (one, two) = (instance.key, other.key)
                guard one.packed[one.hostname.range] == two.packed[two.hostname.range] else {
                    return false
                }
                if other.version != instance.version { return other.version > instance.version }
                return two.packed.precedes(one.packed)
            }
        }
    }
}

extension Instance {
    /// `own` shares a name of the `ProviderIndex` with this copy. Within one protocol, different
    /// IDs are different services, even at one port. Between protocols, only the port can tell.
    func isCopy(of own: Instance) -> Bool {
        let names = [key.originalHostname, own.key.originalHostname]
        let ids = names.map { $0[..<($0.lastIndex(of: UInt8(ascii: "@")) ?? $0.endIndex)] }
        if ids[0] == ids[1] || ids[0] == ids[1] + MirroredCopy.idSuffix.utf8 { return true }
        let isOfOneProtocol = [ExternalIDs.hostsKey, Self.eurekaKey].contains {
            content.value(for: $0) != nil && own.content.value(for: $0) != nil
        }
        return !isOfOneProtocol && content.addresses.contains { URLParts($0) != nil }
    }

    /// A provider's own registration wins over this copy, unless it has failed and the source has
    /// called the provider healthy later: the provider has then gone back to the source.
    fileprivate func outlives(_ own: Instance) -> Bool {
        own.isCritical && ownStatus == .up && registered > own.registered
    }
}
