/// A question that turns the names of a foreign protocol into a key. It changes no record, and is
/// answered at once.
package enum Lookup: Sendable {
    /// The first of these apps that has instances, in this spelling or else in another case.
    case app([AppKey])
    /// The instance with this hostname, in whatever zone.
    case host(AppKey, hostname: [UInt8])
    /// The instance that a client at `host` means by one of its `ExternalIDs`.
    case id(
        env: [UInt8], id: [UInt8], host: [UInt8], reach: Reach = .anyHost, isHeartbeat: Bool = false
    )

    /// How far a search by ID goes, in this order. The raw values are positions among the hosts.
    package enum Reach: Int, CaseIterable, Sendable {
        case firstHost, secondHost, anyHost
    }
}

package struct LookupResult: Sendable {
    package var app: AppKey?
    package var instance: Instance?
    /// Several instances fit equally well. `instance` is nil then.
    package var isAmbiguous = false
    /// False while the node may lack instances, so that finding none means nothing.
    package var isComplete = true
    /// Until when no reader may be told that nothing was found, monotonic; see `EmptyStart`.
    package var withholdsEmptyUntil = Int64.min

    package init() {}
}

extension Node {
    /// `isForRenewal`: the caller renews what is found. `admits`: the apps that it may mean.
    package mutating func lookUp(
        _ lookup: Lookup, isForRenewal: Bool = false, admits: (AppKey) -> Bool
    ) -> LookupResult {
        var result = LookupResult()
        result.isComplete = protectedUntil == nil && !isJoining
        var slots: [UInt32] = []
        switch lookup {
        case .app(let keys):
            for key in keys where result.app == nil {
                result.app = registry.spelling(of: key, admits: admits)
            }
        case .host(let app, let hostname): slots = self.slots(of: hostname, in: app)
        case .id(let env, let id, let host, let reach, let isHeartbeat):
            let subject = externalIDs.subject(env: env.span, id: id.span)
            slots = self.slots(
                of: subject, for: host, upTo: reach, isHeartbeat: isHeartbeat, admits)
        }
        if slots.isEmpty, isForRenewal { noteUnknown(lookup) }
        result.withholdsEmptyUntil = withholdsEmptyUntil
        result.isAmbiguous = slots.count > 1
        guard slots.count == 1 else { return result }
        result.instance = registry.instance(at: slots[0])
        result.app = registry.applications[Int(registry.slots[Int(slots[0])].app)].key
        return result
    }

    private mutating func slots(of hostname: [UInt8], in key: AppKey) -> [UInt32] {
        guard let app = registry.findApplication(key.packed.span) else { return [] }
        var found: [UInt32] = []
        for zone in registry.applications[Int(app)].zones {
            var packed = key.packed
            guard PackedKey.append(zone.name.span, to: &packed),
                PackedKey.append(hostname.span, to: &packed), let slot = registry.find(packed.span)
            else { continue }
            found.append(slot)
        }
        return newest(of: found)
    }

    /// An instance that has nothing to do with `host` is found only if it has registered since the
    /// host's own went. Otherwise a repeated cancel would remove another replica.
    private mutating func slots(
        of subject: UInt64, for host: [UInt8], upTo limit: Lookup.Reach, isHeartbeat: Bool,
        _ admits: (AppKey) -> Bool
    ) -> [UInt32] {
        var removed = Int64.min
        for rank in 0...limit.rawValue {
            let reach = Lookup.Reach.allCases[rank]
            let name =
                reach == .anyHost ? subject : externalIDs.name(subject, host: host.span, rank: rank)
            var found: [UInt32] = []
            for slot in externalIDs.slots(of: name) {
                let app = registry.applications[Int(registry.slots[Int(slot)].app)].key
                if admits(app) { found.append(slot) }
                if found.count == Node.candidatesMax { break }
            }
            let latest = newest(of: found)
            switch reach {
            case .firstHost: found = latest
            // A dead predecessor under another name stays for a while. Any other request may be
            // that of a replica that is shutting down.
            case .secondHost where !isHeartbeat: break
            case .secondHost:
                found.removeAll { [$0] != latest && registry.instance(at: $0).isCritical }
            case .anyHost:
                if found.count == 1, registry.instance(at: found[0]).registered <= removed {
                    return []
                }
            }
            if !found.isEmpty { return found }
            removed = max(removed, externalIDs.removal(of: name))
        }
        return []
    }

    private static let candidatesMax = 100

    /// A client that has registered in two zones means its later register.
    private mutating func newest(of slots: [UInt32]) -> [UInt32] {
        guard slots.count > 1 else { return slots }
        var best = slots[0]
        for slot in slots
        where registry.instance(at: slot).registered > registry.instance(at: best).registered {
            best = slot
        }
        return [best]
    }
}
