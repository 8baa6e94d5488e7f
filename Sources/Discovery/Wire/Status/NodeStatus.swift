package import DiscoveryCore

/// The response of the route `status`: the nodes that one node knows, and its problems.
package struct NodeStatus: Sendable {
    /// A node of the cluster, as the responding node sees it.
    package struct Member: Sendable {
        package let entry: NodeEntry
        /// Nil for a seed that is not registered.
        package let name: String?
        let version: String
        /// Nil for the responding node.
        package let link: PeerReport?

        package var isReachable: Bool { entry.status == 0 }
        /// How sentences call the node.
        package var title: String { name.map { "\($0) (\(entry.address))" } ?? entry.address }
    }

    package static let path = "/discovery/status"
    /// A fault of the network can take every app down.
    private static let problemsMax = 200

    /// The responding node comes first.
    package let members: [Member]
    /// The critical ones come first.
    package var problems: [Problem] = []

    /// `name`, `version`: those of the responding node, which is not registered while it joins.
    package init(_ facts: NodeFacts, name: String, version: String) {
        var registered: [Substring: Instance] = [:]
        for instance in facts.registered {
            let url = String(decoding: instance.content.unpacked.addrs.first ?? [], as: UTF8.self)
            registered[url.trimmingPrefix("http://").prefix { $0 != "/" && $0 != "," }] = instance
        }
        let links = Dictionary(facts.report.peers.map { ($0.address, $0) }) { $1 }
        members = facts.entries.enumerated().map { index, entry in
            if index == 0 { return Member(entry: entry, name: name, version: version, link: nil) }
            let instance = registered[entry.address[...]]
            return Member(
                entry: entry,
                name: instance.map {
                    String(decoding: $0.key.packed[$0.key.hostname.range], as: UTF8.self)
                },
                version: String(decoding: instance?.content.unpacked.version ?? [], as: UTF8.self),
                link: links[entry.address])
        }
    }

    package var tree: JSONTree {
        .record([
            "nodes": .list(members.map(\.tree)),
            "problems": .list(problems.prefix(Self.problemsMax).map(\.tree)),
            "more_problems": .count(max(0, problems.count - Self.problemsMax)),
        ])
    }

    package var response: String { ResponseWriter.dataHead + tree.json + "}" }
}

extension NodeStatus.Member {
    fileprivate var tree: JSONTree {
        var members: [String: JSONTree] = [
            "name": name.map { .text($0) } ?? .null, "address": .text(entry.address),
            "zone": .text(entry.zone), "version": .text(version),
            "reachable": .boolean(isReachable), "bilibili": .boolean(link?.kind == .go),
        ]
        if let link, link.isTarget {
            members["writes_queued"] = .count(link.writesQueued)
            members["lag_milliseconds"] = .integer(link.lag / TimeSpan.millisecond)
        }
        if let link, link.statistics.comparisons > 0 {
            members["divergent"] = .count(link.statistics.divergent)
        }
        return .record(members)
    }
}
