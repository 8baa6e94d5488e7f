/// Finds instances by names that have no zone, and their operator actions.
extension Registry {
    func actionLog(of slot: Slot) -> ActionLog {
        guard !actionVersions.isEmpty, let versions = actionVersions[slot] else {
            return ActionLog()
        }
        return ActionLog(self[slot].actions, versions)
    }

    /// The instance with this hostname, in whatever zone.
    func slots(of hostname: [UInt8], in key: AppKey) -> [Slot] {
        let keys = groups(of: key).compactMap {
            InstanceKey(key, zone: $0.name, hostname: hostname)
        }
        return newest(of: keys.compactMap { find($0) })
    }

    func slots(withAlias hostname: [UInt8], in key: AppKey) -> [Slot] {
        let (alias, env) = (ExternalIDs.alias(hostname: hostname), key.packed.copy(key.env))
        return machines.instances(withAlias: alias[...], env: env).filter {
            self[$0].key.app == key
        }
    }

    /// A client that has registered in two zones means its later registration.
    func newest(of slots: [Slot]) -> [Slot] {
        guard slots.count > 1 else { return slots }
        return [slots.reduce(slots[0]) { self[$1].registered > self[$0].registered ? $1 : $0 }]
    }

    /// The instances of an app, by zone.
    func groups(of app: AppKey?) -> [ZoneGroup] {
        app.flatMap { findApp($0.packed.span) }.map { apps[Int($0)].zones } ?? []
    }

    func states(of app: AppKey) -> StateCounts {
        findApp(app.packed.span).map { apps[Int($0)].states } ?? StateCounts()
    }
}
