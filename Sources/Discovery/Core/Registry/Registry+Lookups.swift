/// Finds instances by names that have no zone.
extension Registry {
    /// The instance with this hostname, in whatever zone.
    func slots(
        of hostname: [UInt8], in key: AppKey, where admits: (Instance) -> Bool = { _ in true }
    ) -> [Slot] {
        let keys = groups(of: key).compactMap {
            InstanceKey(key, zone: $0.name, hostname: hostname)
        }
        return slots.newest(of: keys.compactMap { find($0) }.filter { admits(self[$0]) })
    }

    /// The instances of an app, by zone.
    func groups(of app: AppKey?) -> [ZoneGroup] {
        app.flatMap { findApp($0.packed.span) }.map { apps[Int($0)].zones } ?? []
    }

    func states(of app: AppKey) -> StateCounts {
        findApp(app.packed.span).map { apps[Int($0)].states } ?? StateCounts()
    }
}

extension [Registry.Entry] {
    /// A client that has registered in two zones means its later registration.
    func newest(of candidates: [Slot]) -> [Slot] {
        guard candidates.count > 1 else { return candidates }
        return [
            candidates.reduce(candidates[0]) { self[$1].registered > self[$0].registered ? $1 : $0 }
        ]
    }

    /// The slot must not be vacant.
    subscript(slot: Slot) -> Instance {
        guard let instance = self[Int(slot)].instance else {
            preconditionFailure("the slot is vacant")
        }
        return instance
    }
}
