import DiscoveryBilibiliNodes
import DiscoveryCore

/// Checks that a node sends another zone the tombstones of `Past` once for each process there,
/// however often the relay changes.
final class TombstoneChecker: Checker {
    let name = "tombstones"

    /// A response may arrive after its caller has given up, and has queued the records again.
    private static let repeatsMax = 2

    /// By sender and zone.
    private var deliveries: [[Int]: [InstanceKey: Int]] = [:]
    /// By zone.
    private var starts: [Int: Int] = [:]

    func see(_ observation: Observation, _ world: World) -> String? {
        if case .started(let host) = observation {
            starts[host.zone, default: 0] += 1
            deliveries = deliveries.filter { $0.key[0] != host.index }
        }
        guard case .replied(let host, let call, let reply) = observation,
            case .exchange(.changes(let changes)) = call.request, !changes.isSameZone,
            case .exchanged = reply.outcome, let zone = world.host(at: call.address)?.zone
        else { return nil }
        for record in changes.records
        where record.isLasting && record.age > TimeSpan.day {
            let count = deliveries[[host.index, zone]]?[record.key, default: 0] ?? 0
            deliveries[[host.index, zone], default: [:]][record.key] = count + 1
            if count >= starts[zone, default: 0] + Self.repeatsMax {
                return
                    "\(host.name) sends \(Host.zoneName(zone)) a tombstone \(count + 1) times"
            }
        }
        return nil
    }
}
