import DiscoveryCore

/// Checks that a cancelled instance comes back to a node only by a newer register, and an evicted
/// one only by that or by a renewal.
final class ResurrectionChecker: Checker {
    let name = "resurrection"

    private struct Place: Hashable {
        let host: Int
        let incarnation: Int
        let key: InstanceKey
    }

    /// The newest version of an instance that the node is known to have held, and that of the
    /// registration that it held when the instance was deregistered. A deregistration outweighs a
    /// later update.
    private var held: [Place: RecordVersion] = [:]
    private var cancelled: [Place: RecordVersion] = [:]
    private var registers: [Place: (time: WallTime, version: RecordVersion)] = [:]

    /// The version that the node has evicted.
    private var evicted: [Place: RecordVersion] = [:]
    /// When a client last registered or renewed an instance, at any node.
    private var signs: [InstanceKey: TimeSpan] = [:]

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .received(_, _, let request):
            switch request.request {
            case .client(.register(let registration)): signs[registration.key] = world.now
            case .client(.renew(let key)): signs[key] = world.now
            default: break
            }
        case .noted(let host, let note): return noted(host, note, world)
        default: break
        }
        return nil
    }

    private func noted(_ host: Host, _ note: Note, _ world: World) -> String? {
        switch note {
        case .evicted(let key, _, _), .evictedElsewhere(let key, _):
            evicted[place(host, key)] = held[place(host, key)]
        case .replaced(let instance):
            let place = place(host, instance.key)
            held[place] = instance.version
            if registers[place]?.time != instance.registered { remember(register: instance, place) }
        case .removed(let key):
            // A full table drops the tombstones of a load test, however recent they are.
            // guarantees.md names tens of thousands of deregistrations.
            if key.app.isOfLoadTest, world.options.faults.contains(.tightLimits) { break }
            let place = place(host, key)
            cancelled[place] = max(cancelled[place] ?? .min, registers[place]?.version ?? .min)
        case .added(let instance):
            let place = place(host, instance.key)
            held[place] = instance.version
            remember(register: instance, place)
            if let what = risen(instance, place, host, world) { return what }
            guard let version = cancelled.removeValue(forKey: place), instance.version <= version
            else { return nil }
            return "\(host.name) holds \(Names.text(instance.key)) again with "
                + "\(Trace.version(instance.version)), after tombstone \(Trace.version(version))"
        default: break
        }
        return nil
    }

    /// The instance may arrive with an update in it. A registration's version is at least its time.
    private func remember(register instance: Instance, _ place: Place) {
        let isSet = instance.content.value(for: "set") != nil
        let earliest = min(instance.version, RecordVersion(at: instance.registered))
        registers[place] = (instance.registered, isSet ? earliest : instance.version)
    }

    private func place(_ host: Host, _ key: InstanceKey) -> Place {
        Place(host: host.index, incarnation: host.incarnation, key: key)
    }

    /// Checks an instance that is back after an eviction. Messages that were under way for long,
    /// and bilibili nodes, can make its last renewal look more recent than it is.
    private func risen(
        _ instance: Instance, _ place: Place, _ host: Host, _ world: World
    ) -> String? {
        let age = world.now - (signs[instance.key] ?? world.now)
        guard evicted.removeValue(forKey: place) == instance.version,
            age > world.options.lease + 10 * TimeSpan.second + 2 * world.longestTransit,
            world.options.faults.isDisjoint(with: FaultKind.makingYounger)
        else { return nil }
        return "\(host.name) holds \(Names.text(instance.key)) again, which ran out there and has "
            + "sent no heartbeat for \(Trace.text(age)) s"
    }
}
