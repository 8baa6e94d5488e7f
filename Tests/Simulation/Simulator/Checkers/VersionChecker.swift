import DiscoveryCore

/// Checks that in the end every two nodes speak the highest version of the replication protocol
/// that both know.
final class VersionChecker: Checker {
    let name = "versions"

    func see(_ observation: Observation, _ world: World) -> String? {
        guard world.phase == .settled, case .sent(let host, let call) = observation,
            case .exchange = call.request, let target = world.host(at: call.address),
            target !== host
        else { return nil }
        let expected = host.release == .earlier ? .v1 : target.release.highestVersion
        if call.version == expected { return nil }
        return "\(host.name) speaks \(call.version) to \(target.name), and not \(expected)"
    }
}
