/// Keeps a deregistration by ID for a service that the node does not know yet.
///
/// The tombstone is an ordinary deregistration of a key that no instance has, so every release
/// passes it on. The key's hostname is the machine and the ID, and its appid the scope: the apps
/// that the caller may write. Where it meets a service with an earlier registration, that service
/// is deregistered in turn.
package enum IDTombstone {
    package static let everyApp = Array("*".utf8)
    /// Stands beside the tombstones of narrower scopes, so that those are seldom searched for.
    private static let someApps = Array("?".utf8)
    private static let zonePrefix = Array("discovery.ids/".utf8)
    private static let space = UInt8(ascii: " ")

    /// `zone`: the only one in which services are meant; nil: any.
    package static func keys(of query: IDQuery, in zone: [UInt8]?, scopes: [[UInt8]])
        -> [InstanceKey]
    {
        if scopes.isEmpty { return [] }
        let hostname = hostname(query.machine[...], query.id[...])
        return (scopes.contains(everyApp) ? [everyApp] : [someApps] + scopes).compactMap {
            InstanceKey(
                env: query.env, appid: $0, zone: zonePrefix + (zone ?? []), hostname: hostname)
        }
    }

    /// What a tombstone is about, in whatever zone; nil for any other key, and for a long ID.
    static func query(of key: InstanceKey) -> IDQuery? {
        let hostname = key.packed[key.hostname.range]
        guard key.packed[key.zone.range].starts(with: zonePrefix),
            let split = hostname.firstIndex(of: space)
        else { return nil }
        return IDQuery(
            env: key.packed.copy(key.env), id: Array(hostname[split...].dropFirst()),
            machine: Array(hostname[..<split]), purpose: .other)
    }

    /// The latest of the deregistrations that mean the instance. `cancel` finds the tombstone of a
    /// key.
    static func latest(
        for key: InstanceKey, _ content: InstanceContent, cancel: (InstanceKey) -> Record?
    ) -> Record? {
        guard let ids = ExternalIDs(content), let id = ids.ids.first else { return nil }
        let (env, appid) = (key.packed.copy(key.env), key.packed.copy(key.appid))
        var found: [Record] = []
        for host in ids.hosts {
            let hostname = hostname(host, id)
            for zone in [zonePrefix + key.packed[key.zone.range], zonePrefix] {
                func find(_ scope: [UInt8]) -> Record? {
                    InstanceKey(env: env, appid: scope, zone: zone, hostname: hostname)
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

    /// A key that stays the same when the service moves to another address or zone.
    static func serviceName(of key: InstanceKey, _ content: InstanceContent) -> InstanceKey? {
        guard let ids = ExternalIDs(content), let id = ids.ids.first, let machine = ids.machine
        else { return nil }
        return InstanceKey(key.app, zone: zonePrefix + someApps, hostname: hostname(machine, id))
    }

    /// A hash stands for a text that no key can hold.
    private static func hostname(_ machine: ArraySlice<UInt8>, _ id: ArraySlice<UInt8>) -> [UInt8] {
        let text = Array(machine) + [space] + id
        let fits =
            text.count <= KeyField.bytesMax && text.allSatisfy { $0 >= 0x20 && $0 < 0x7F }
        return fits ? text : Array(String(ByteHash.common.wide(text.span), radix: 16).utf8)
    }
}
