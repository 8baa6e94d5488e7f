internal import DiscoveryCore
internal import DiscoveryWire

/// A bilibili node, or a node before release 1.4. It has no list of problems, so those that forbid
/// a restart are read off its other routes.
struct EarlierNode {
    let node: ClusterNode
    let registry: RegistryConnection

    func problems(among all: [ClusterNode]) throws(CommandFailure) -> [Problem] {
        var problems: [Problem] = []
        func add(_ kind: Problem.Kind, _ subject: String, _ cause: String, remedy: String) {
            problems.append(
                Problem(
                    kind, subject, .critical, blocksRestart: true, "\(subject) \(cause)",
                    remedy: remedy))
        }
        if let response = try Self.refusalOfReads(at: registry) {
            let cause = "refuses reads with \(response.code): \(response.message)"
            add(.notReady, node.title, cause, remedy: "wait for it")
        }
        // Release 1.0 and bilibili nodes list only their own zone.
        let entries = try registry.ask(.nodes, [("all_zones", "true")], seconds: 3).data(
            [API.Node].self)
        if entries.first?.isStoreFailing == true {
            add(.storeFailing, node.title, "cannot write its store", remedy: "its log says why")
        }
        for entry in entries where entry.status != 0 {
            let other = all.first { $0.advertised == entry.address }?.title ?? entry.address
            if entry.isRefusing {
                add(
                    .peerRefusing, other, "refuses every message",
                    remedy: "compare the nodes' settings")
            } else if entry.zone == node.zone, node.isBilibili {
                // Such a node lists every peer as lost from each change of its members on.
                problems.append(
                    Problem(
                        .peerBehind, other, .warning, blocksRestart: true,
                        "\(node.title) has not replicated a heartbeat to \(other) yet",
                        remedy: "wait for 30 s, and then check their network"))
            } else if entry.zone == node.zone {
                add(
                    .peerUnreachable, other, "is unreachable",
                    remedy: "start it, or repair the network")
            }
        }
        let known = entries.count { $0.zone == node.zone }
        let near = all.count { $0.zone == node.zone }
        if known < near {
            let cause = "knows \(known) of \(near) nodes in its zone"
            add(.notReady, node.title, cause, remedy: "wait for it")
        }
        return problems
    }

    /// Asks for an app that does not exist. Nil if the node serves reads.
    private static func refusalOfReads(at node: RegistryConnection) throws(CommandFailure)
        -> NodeResponse?
    {
        let (env, app) = (("env", "any"), ("appid", "no.such.app"))
        let fetched = try node.ask(.fetch, [env, app, ("status", "1")], seconds: 3)
        guard fetched.code == -403 else { return fetched.code == -404 ? nil : fetched }
        // The ACL has responded before startup protection could. Beside an open app, a denied app
        // passes the ACL in a poll, and meets the protection.
        let apps = [("appid", "infra.discovery"), app].flatMap { [$0, ("latest_timestamp", "0")] }
        let polled = try node.ask(.polls, seconds: 3, hold: 1_000) { _ in
            [env, ("hostname", "upgrade-check")] + apps
        }
        return [0, -304, -404].contains(polled.code) ? nil : polled
    }
}
