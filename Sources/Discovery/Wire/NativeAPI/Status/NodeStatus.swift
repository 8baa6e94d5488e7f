package import DiscoveryCore

/// The response of the route `status`: the nodes that one node knows, and its problems.
package struct NodeStatus: Sendable {
    /// A node of the cluster, as the responding node sees it.
    package struct Member: Sendable {
        package let entry: NodeEntry
        /// Nil for a seed that this process has never seen registered.
        package let name: String?
        package let version: String
        /// Nil for the responding node.
        package let link: PeerReport?

        package var isReachable: Bool { entry.status == 0 }
        /// How sentences call the node.
        /// A node has no address until it has joined.
        package var title: String {
            name.map { entry.address.isEmpty ? $0 : "\($0) (\(entry.openAddress))" }
                ?? entry.openAddress
        }
    }

    /// A fault of the network can take every app down.
    private static let problemsMax = 200

    /// The responding node comes first.
    package let members: [Member]
    /// The critical ones come first.
    package var problems: [Problem] = []
    package var peerProblems: [API.Problem] = []
    package var usage: API.Usage?
    private let isFilling: Bool
    private let isLimited: Bool

    /// `name`, `version`: those of the responding node, which is not registered while it joins.
    /// `lastNames`: by address, for the peers that are not registered.
    package init(
        _ facts: NodeFacts, name: String, version: String, lastNames: [String: String] = [:]
    ) {
        (isFilling, isLimited) = (!facts.holdsAll, facts.isLimited)
        var registered: [Substring: Instance] = [:]
        for instance in facts.registered {
            let urls = instance.content.unpacked.addrs.map { String(decoding: $0, as: UTF8.self) }
            guard let url = urls.first(where: { $0.hasPrefix("http://") }) else { continue }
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
                } ?? lastNames[entry.address],
                version: String(decoding: instance?.content.unpacked.version ?? [], as: UTF8.self),
                link: links[entry.address])
        }
    }

    /// A problem that forbids a restart is the last to be left out.
    package var body: API.Status {
        let blocking = problems.indices.filter { problems[$0].blocksRestart }
        let ranked = blocking + problems.indices.filter { !problems[$0].blocksRestart }
        var body = API.Status()
        (body.isFilling, body.isLimited, body.usage) = (isFilling, isLimited, usage)
        (body.nodes, body.peerProblems) = (members.map(\.body), peerProblems)
        body.problems = ranked.prefix(Self.problemsMax).sorted().map { API.Problem(problems[$0]) }
        body.moreProblems = problems.count - body.problems.count
        if body.moreProblems > 0 { body.moreBlocking = max(0, blocking.count - Self.problemsMax) }
        return body
    }

    /// The body with the peers' problems among the node's own.
    package var joinedBody: API.Status {
        var body = body
        let own = body.problems.map { $0.isOfApps ? $0 : $0.seen(by: members[0].name ?? "") }
        body.problems = API.Problem.joined(own + peerProblems, among: members.count)
        body.peerProblems = []
        return body
    }

    package var response: String { ResponseWriter.dataHead + body.tree.json + "}" }
}

extension NodeStatus.Member {
    fileprivate var body: API.Member {
        var body = API.Member()
        body.name = name
        body.address = entry.address
        if entry.openAddress != entry.address { body.openAddress = entry.openAddress }
        body.zone = entry.zone
        body.version = version
        body.isReachable = isReachable
        body.isBilibili = link?.kind == .bilibili
        if let link, link.isTarget {
            body.writesQueued = link.writesQueued
            body.lagMilliseconds = link.lag / TimeSpan.millisecond
        }
        if let link, link.statistics.comparisons > 0 { body.divergent = link.statistics.divergent }
        return body
    }
}
