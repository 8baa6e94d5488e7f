internal import DiscoveryPlatform
internal import Dispatch
import Glibc
internal import Synchronization

/// Finds a node that the importer's writes do not reach, because a partition cuts it off from the
/// node in use, and keeps calls away from nodes that fail. Each node has a thread, so one that
/// hangs delays nothing.
final class LagWatch: Sendable {
    /// A node, and the instances there without failover.
    typealias Lagging = (node: ServerAddress, target: ImportedInstances)

    private struct State {
        var expected: UInt64?
        /// The longest waiting first.
        var lagging: [Lagging] = []
    }

    private static let intervalSeconds: UInt32 = 2

    private let state = Mutex(State())

    /// Runs until the process ends.
    init(_ target: ImportedInstances) throws(CommandFailure) {
        for node in target.registry.nodes where target.registry.nodes.count > 1 {
            let there = try target.at(node)
            DispatchQueue(label: "discovery.lag").async {
                self.follow(node, there, target.registry)
            }
        }
    }

    func expect(_ digest: UInt64) { state.withLock { $0.expected = digest } }

    func takeLagging() -> Lagging? {
        state.withLock { $0.lagging.isEmpty ? nil : $0.lagging.removeFirst() }
    }

    /// A node that is catching up does not show the same wrong digest twice.
    private func follow(
        _ node: ServerAddress, _ target: ImportedInstances, _ shared: RegistryConnection
    ) {
        var wrong: UInt64?
        while true {
            sleep(Self.intervalSeconds)
            var (digest, hasFailed) = (UInt64?.none, false)
            do { digest = try target.digest(partial: true) } catch { hasFailed = true }
            shared.setAvoided(hasFailed, node)
            state.withLock { state in
                let last = exchange(&wrong, with: digest == state.expected ? nil : digest)
                if wrong == nil || wrong != last {
                    state.lagging.removeAll { $0.node == node }
                } else if !state.lagging.contains(where: { $0.node == node }) {
                    state.lagging.append((node, target))
                }
            }
        }
    }
}
