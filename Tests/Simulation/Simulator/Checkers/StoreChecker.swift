import DiscoveryCore
import DiscoveryGoNodes

/// Checks that a store ends up with all that its node holds, and that the store of `Past` is
/// loaded exactly if no peer responds.
final class StoreChecker: Checker {
    let name = "stores"

    /// The process that has started from the store with the ghost, until it has decided.
    private var suspect: (host: Int, hasResponse: Bool)?
    private var isLoaded = false

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host) where !isLoaded && host.disk.rows[Past.ghost] != nil:
            suspect = (host.index, false)
        case .replied(let host, _, let answer) where host.index == suspect?.host:
            if case .exchanged = answer.outcome { suspect?.hasResponse = true }
        case .noted(let host, .added(let instance)) where instance.key == Past.ghost && !isLoaded:
            isLoaded = true
            guard exchange(&suspect, with: nil)?.hasResponse != false else { return nil }
            return "\(host.name) merges an old or foreign store although a peer has responded"
        case .rewired:
            guard let (index, hasResponse) = suspect, world.hosts[index].isListening else { break }
            suspect = nil
            if !hasResponse {
                return "\(world.hosts[index].name) is alone and leaves its store out"
            }
        case .ended: return world.hosts.lazy.compactMap { self.unstored(at: $0, world) }.first
        default: break
        }
        return nil
    }

    private func unstored(at host: Host, _ world: World) -> String? {
        guard let own = host.own, own.read({ $0.unsavedCount }) == 0 else { return nil }
        for app in (0..<world.options.apps).map(Names.app) + [Tenant.app] {
            for instance in own.read({ $0.held(app) })?.instances ?? []
            where host.disk.rows[instance.key]?.record?.state == nil {
                return "the store of \(host.name) lacks \(Names.text(instance.key))"
            }
        }
        return nil
    }
}
