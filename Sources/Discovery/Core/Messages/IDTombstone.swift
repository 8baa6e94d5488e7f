/// Keeps a cancel by ID for a service that the node has not heard of yet.
///
/// It is an ordinary cancel of a key that no instance has, so every release stores it and passes it
/// on. The key's hostname is a hash of ID and machine, and its appid the scope: the apps that the
/// caller may write. A service that arrives with an earlier register is cancelled in turn.
package enum IDTombstone {
    package static let everyApp = Array("*".utf8)
    /// Stands beside the tombstones of narrower scopes, so that those are seldom searched for.
    private static let someApps = Array("?".utf8)
    private static let zone = Array("discovery.ids".utf8)

    /// `zone`: the only one in which services are meant; nil: any.
    package static func keys(of query: IDQuery, in zone: [UInt8]?, scopes: [[UInt8]])
        -> [InstanceKey]
    {
        if scopes.isEmpty { return [] }
        let name = name(query.id[...], query.machine[...], zone?[...] ?? [])
        return (scopes.contains(everyApp) ? [everyApp] : [someApps] + scopes).compactMap {
            InstanceKey(env: query.env, appid: $0, zone: Self.zone, hostname: name)
        }
    }

    /// The latest of the cancels that mean the instance. `cancel` finds the tombstone of a key.
    static func latest(
        for key: InstanceKey, _ content: InstanceContent, cancel: (InstanceKey) -> Record?
    ) -> Record? {
        guard let ids = ExternalIDs(content), let id = ids.ids.first else { return nil }
        let (env, appid) = (key.packed.copy(key.env), key.packed.copy(key.appid))
        var found: [Record] = []
        for host in ids.hosts {
            for zone in [key.packed[key.zone.range], []] {
                let name = name(id, host, zone)
                func find(_ scope: [UInt8]) -> Record? {
                    InstanceKey(env: env, appid: scope, zone: Self.zone, hostname: name)
                        .flatMap(cancel)
                }
                var scopes = [everyApp]
                if find(someApps) != nil {
                    scopes += [appid] + appid.indices.map { appid[...$0] + everyApp }
                }
                found += scopes.compactMap(find)
            }
        }
        return found.max { $0.version < $1.version }
    }

    private static func name(
        _ id: ArraySlice<UInt8>, _ machine: ArraySlice<UInt8>, _ zone: ArraySlice<UInt8>
    ) -> [UInt8] {
        let text = Array([id, machine, zone].joined(separator: [UInt8(ascii: "\n")]))
        return Array(String(ByteHash.common.wide(text.span), radix: 16).utf8)
    }
}
