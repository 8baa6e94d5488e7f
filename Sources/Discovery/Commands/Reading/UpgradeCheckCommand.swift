internal import ArgumentParser
internal import DiscoveryShared
internal import DiscoveryWire

/// `discovery upgrade-check`: whether a node may be restarted now.
struct UpgradeCheckCommand: ClientCommand {
    static let configuration = CommandConfiguration(
        commandName: "upgrade-check",
        abstract: "Say whether the next node may be restarted.",
        discussion: """
            Use this command between two restarts, when you upgrade the nodes of a cluster one \
            after the other. It asks every node whether it serves reads and can write its store, \
            which nodes it knows, which peers of its zone it reaches, and whether a node of any \
            zone refuses its messages. The next node may be restarted if all nodes are healthy.

            Give the size of the cluster with --count. A stopped node is not registered, so the \
            command would not otherwise notice that it is missing.

            EXAMPLE
              $ discovery upgrade-check --count 5 && ssh node2 systemctl restart discovery

            EXIT CODES
              0 a node may be restarted   1 wait   3 no node responds   4 a setting is wrong
              64 wrong usage
            """)

    @Option(help: "The expected number of nodes. Default: as many as are registered.")
    var count: Int?

    @OptionGroup var nodes: NodeOptions

    /// Every env has the nodes.
    private static let query = [("env", "any"), ("appid", "infra.discovery"), ("status", "1")]

    func carryOut() throws(CommandFailure) {
        let connection = try nodes.connect()
        let answer = try connection.get(.fetch, Self.query).checked("no nodes are known")
        let members = Self.members(
            answer.data, secure: connection.nodes.contains(where: \.isSecure))
        var problems: [String] = []
        for member in members {
            do throws(CommandFailure) {
                let node = try RegistryConnection([member.address])
                // A Go node has the nodes in its own env only, and answers -404.
                let known = try node.get(.fetch, Self.query, seconds: 3)
                let count = Self.members(known.data, secure: member.address.isSecure).count
                if known.code == 0, count != members.count {
                    problems.append(
                        "\(member.address) knows \(count) nodes instead of \(members.count)")
                }
                if let answer = try Self.refusalOfReads(at: node) {
                    problems.append(
                        "\(member.address) refuses reads with \(answer.code): \(answer.message)")
                }
                // Release 1.0 and Go nodes list only their own zone.
                let all = try node.get(.nodes, [("all_zones", "true")], seconds: 3)
                    .checked("no nodes").data.items
                if all.first?["store_failing"] == .boolean(true) {
                    problems.append("\(member.address) cannot write its store; its log says why")
                }
                for entry in all where entry["status"].integer != 0 {
                    let other = entry["addr"].text
                    if entry["refusing"] == .boolean(true) {
                        problems.append(
                            "\(other) refuses every message of \(member.address)"
                        )
                    } else if entry["zone"].text == member.zone {
                        problems.append("\(member.address) does not reach \(other)")
                    }
                }
                let entries = all.filter { $0["zone"].text == member.zone }
                let same = members.count { $0.zone == member.zone }
                if entries.count < same {
                    problems.append(
                        "\(member.address) knows \(entries.count) of \(same) nodes in its zone")
                }
            } catch {
                problems.append("\(member.address) does not answer")
            }
        }
        if let count, members.count < count {
            problems.append("\(members.count) of \(count) nodes are registered")
        }
        if members.count < 2 {
            problems.append("there is only one node: the registry is down while it restarts")
        }
        if !problems.isEmpty {
            throw .nothing((["wait:"] + problems).joined(separator: "\n"))
        }
        try CommandOutput.write(
            line: "all \(members.count) nodes are healthy: the next one may be restarted")
    }

    /// Asks for an app that does not exist. Nil if the node serves reads.
    private static func refusalOfReads(at node: RegistryConnection) throws(CommandFailure)
        -> RegistryConnection.Answer?
    {
        let (env, app) = (("env", "any"), ("appid", "no.such.app"))
        let fetched = try node.get(.fetch, [env, app, ("status", "1")], seconds: 3)
        guard fetched.code == -403 else { return fetched.code == -404 ? nil : fetched }
        // The ACL has responded before startup protection could. Beside an open app, a hidden one
        // passes the ACL in a poll, and meets the protection.
        let apps = [("appid", "infra.discovery"), app].flatMap { [$0, ("latest_timestamp", "0")] }
        let polled = try node.poll(seconds: 3, hold: 1_000) { _ in
            [env, ("hostname", "upgrade-check")] + apps
        }
        return [0, -304, -404].contains(polled.code) ? nil : polled
    }

    private static func members(
        _ data: JSONTree, secure: Bool
    ) -> [(zone: String, address: Endpoint)] {
        var members: [(zone: String, address: Endpoint)] = []
        for zone in data.instancesByZone {
            for instance in zone.value.items {
                let urls = instance["addrs"].items.map(\.text)
                let prefix = secure ? "https://" : "http://"
                guard let url = urls.first(where: { $0.hasPrefix(prefix) }),
                    let address = Endpoint(
                        url: secure ? url : String(url.dropFirst(prefix.count)))
                else { continue }
                members.append((zone.name, address))
            }
        }
        return members
    }
}
