import DiscoveryCore

/// "The newest write wins": in the end every node holds the last registration of each living
/// client.
///
/// A write that only one node has is lost if that node evicts the instance and drops its tombstone.
/// Such a write is also lost if the node is down for over 10 minutes and then restarts twice: a
/// node holds the records of an outdated store only in memory. guarantees.md names both as further
/// faults.
final class NewestWriteChecker: Checker {
    let name = "newest-write"

    /// Nodes that cannot talk order two registrations by their clocks, and in the order of arrival.
    static let reordering: Set<FaultKind> = [.skew, .drift, .wallSteps, .slowNodes]

    func see(_ observation: Observation, _ world: World) -> String? {
        guard case .mustHaveConverged = observation else { return nil }
        for provider in world.providers where provider.state == .alive && provider.operation == nil
        {
            for host in world.hosts {
                guard let held = world.instance(provider.key, on: host) else { continue }
                let revision = String(decoding: held.content.unpacked.version, as: UTF8.self)
                if revision == "r\(provider.revision)" { continue }
                return "\(host.name) holds \(Names.text(provider.key)) in revision \(revision), "
                    + "after r\(provider.revision) was acknowledged"
            }
        }
        return nil
    }
}
