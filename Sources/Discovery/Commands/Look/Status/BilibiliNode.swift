internal import DiscoveryWire

/// A bilibili node has no list of problems, so those that forbid a restart are read off its other
/// routes.
struct BilibiliNode {
    let node: ClusterNode
    let registry: RegistryConnection

    func problems(among all: [ClusterNode]) throws(CommandFailure) -> [Problem] {
        var problems: [Problem] = []
        func addNotReady(_ cause: String) {
            problems.append(
                Problem(
                    .notReady, node.title, .critical, blocksRestart: true, "\(node.title) \(cause)",
                    remedy: "wait for it"))
        }
        // The app does not exist, so a node that serves reads responds with -404.
        let fetched = try registry.ask(
            .fetch, [("env", "any"), ("appid", "no.such.app"), ("status", "1")], seconds: 3)
        if fetched.code != .notFound {
            addNotReady("refuses reads with \(fetched.code): \(fetched.message)")
        }
        let entries = try registry.ask(.nodes, seconds: 3).data([API.Node].self)
            .filter { $0.zone == node.zone }
        for entry in entries where entry.status != 0 {
            let other = all.first { $0.advertised == entry.address }?.title ?? entry.address
            // A bilibili node lists every peer as lost from each change of its members on.
            problems.append(
                Problem(
                    .peerBehind, other, .warning, blocksRestart: true,
                    "\(node.title) has not replicated a heartbeat to \(other) yet",
                    remedy: "wait for 30 s, and then check their network"))
        }
        let near = all.count { $0.zone == node.zone }
        if entries.count < near {
            addNotReady("knows \(entries.count) of \(near) nodes in its zone")
        }
        return problems
    }
}
