/// What a start waits for: one configured node that tells everything it holds. If none can, or the
/// deadline has passed, this node starts to listen anyway.
struct Joining {
    let deadline: Int64
    /// Numbers of the configured nodes that may still tell what they hold.
    var waiting: [UInt32]

    func isOver(at now: Int64) -> Bool { waiting.isEmpty || deadline <= now }
}

extension Node {
    /// Makes the node ask all configured nodes at once for a comparison. Unless it has a store, it
    /// holds nothing yet, and learns everything that they hold.
    mutating func join(at now: Moment) {
        hasStarted = true
        // What was restored can be served, even if no other node answers.
        let timeout = cluster.settings.joinTimeout
        let wait = saving.hasRestoredAll ? min(timeout, Duration.second) : timeout
        cluster.joining = Joining(
            deadline: now.monotonic.addingSaturated(wait),
            waiting: cluster.peers.map(\.number))
    }

    mutating func finishJoining(at now: Moment) {
        guard let joining = cluster.joining, joining.isOver(at: now.monotonic) else { return }
        cluster.joining = nil
        emptyStart.portOpens(at: now.monotonic)
        if !cluster.settings.configured.isEmpty {
            let reachable = cluster.peers.count { $0.isConfigured && $0.isReachable }
            effects.append(
                .note(
                    .joined(
                        nodes: reachable, of: cluster.settings.configured.count,
                        instances: registry.instanceCount)))
        }
        effects.append(.joined)
        // The other nodes may know more than the one that has told everything it holds.
        for peer in cluster.peers.indices { cluster.peers[peer].askSoon(at: now.monotonic) }
    }

    /// Whether this node is starting and another peer is already telling it everything.
    func isAnotherTelling(than peer: Int) -> Bool {
        guard cluster.joining != nil else { return false }
        return cluster.peers.indices.contains { other in
            other != peer && cluster.peers[other].comparison != nil
        }
    }

    /// Called at the end of a comparison with a peer that knows all instances.
    mutating func finishLearning(at now: Moment) {
        cluster.joining?.waiting = []
        cluster.completeFrom = min(cluster.completeFrom, now.monotonic)
        emptyStart.finish()
        if protectedUntil != nil {
            protectedUntil = nil
            effects.append(.note(.startupProtectionEnded))
        }
    }

    /// Called when the peer cannot tell everything. A starting node then waits only for the others.
    mutating func stopWaiting(for peer: Int, at now: Int64) {
        cluster.peers[peer].comparison = nil
        let number = cluster.peers[peer].number
        cluster.joining?.waiting.removeAll { $0 == number }
        resumeLearning(at: now)
    }

    /// Called when an answer was lost, or a comparison ended without telling everything. A starting
    /// node asks all nodes again that may still tell it everything.
    mutating func resumeLearning(at now: Int64) {
        guard let joining = cluster.joining else { return }
        for peer in cluster.peers.indices where cluster.peers[peer].question == nil {
            if joining.waiting.contains(cluster.peers[peer].number) {
                cluster.peers[peer].askSoon(at: now)
            }
        }
    }
}
