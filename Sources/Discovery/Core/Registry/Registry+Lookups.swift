/// Turns the names of foreign protocols into instances.
extension Registry {
    private static let candidatesMax = 100

    /// The instance with this hostname, in whatever zone.
    func slots(of hostname: [UInt8], in key: AppKey) -> [Slot] {
        guard let app = findApp(key.packed.span) else { return [] }
        let keys = apps[Int(app)].zones.compactMap {
            InstanceKey(key, zone: $0.name, hostname: hostname)
        }
        return newest(of: keys.compactMap { find($0) })
    }

    /// An instance that has nothing to do with `host` is found only if it has registered since the
    /// host's own went. Otherwise a repeated cancel would remove another replica.
    func slots(
        of subject: UInt64, for host: [UInt8], upTo limit: Lookup.Reach, isHeartbeat: Bool,
        _ admits: (AppKey) -> Bool
    ) -> [Slot] {
        var removed = WallTime.min
        for rank in 0...limit.rawValue {
            let reach = Lookup.Reach.allCases[rank]
            let name =
                reach == .anyHost ? subject : externalIDs.name(subject, host: host.span, rank: rank)
            var found: [Slot] = []
            for slot in externalIDs.slots(of: name) {
                if admits(apps[Int(app(of: slot))].key) { found.append(slot) }
                if found.count == Self.candidatesMax { break }
            }
            let latest = newest(of: found)
            switch reach {
            case .firstHost: found = latest
            // A heartbeat is not meant for a dead predecessor under another name, which stays for a
            // while. Any other request may come from a replica that is shutting down.
            case .secondHost where !isHeartbeat: break
            case .secondHost: found.removeAll { [$0] != latest && self[$0].isCritical }
            case .anyHost:
                if found.count == 1, self[found[0]].registered <= removed { return [] }
            }
            if !found.isEmpty { return found }
            removed = max(removed, externalIDs.removal(of: name))
        }
        return []
    }

    /// A client that has registered in two zones means its later register.
    private func newest(of slots: [Slot]) -> [Slot] {
        guard slots.count > 1 else { return slots }
        return [slots.reduce(slots[0]) { self[$1].registered > self[$0].registered ? $1 : $0 }]
    }
}
