internal import DiscoveryShared
internal import DiscoveryWire
internal import Dispatch
internal import Synchronization

/// What all nodes of a cluster say of themselves. They are asked at the same time, so dead nodes
/// cost one time-out together.
struct ClusterStatus {
    private struct Report: Sendable {
        /// The data of the route `status`.
        let data: JSONTree
        /// Nil if the node does not say.
        let registeredCount: Int?
    }

    private typealias Reply = Result<Report, CommandFailure>

    static let seconds = 3

    private(set) var nodes: [ClusterNode]
    private(set) var problems: [ClusterProblem] = []
    /// The most problems that a node has left out of its list.
    private(set) var unlistedCount: Int64 = 0

    /// `count`: how many nodes there should be.
    init(at registry: RegistryConnection, count: Int?) throws(CommandFailure) {
        guard let all = try ClusterNode.all(at: registry) else {
            throw .nothing("no nodes are known")
        }
        nodes = all
        for (index, reply) in Self.ask(all).enumerated() { take(reply, of: index) }
        if let count, nodes.count < count {
            let text = "\(nodes.count) of \(count) nodes are registered: start the others"
            problems.append(ClusterProblem("nodes_missing", "registry", text))
        }
        problems = ClusterProblem.merged(problems)
    }

    private mutating func take(_ reply: Reply, of index: Int) {
        let node = nodes[index]
        switch reply {
        case .failure(let failure):
            let text = "\(node.title) does not answer this command: \(failure)"
            problems.append(ClusterProblem("no_response", node.title, text))
        case .success(let report):
            if let other = report.data["nodes"].items.first?["name"].textIfAny, other != node.name {
                let text =
                    "\(other) responds at the address of \(node.name): name the nodes themselves "
                    + "in --server, and no proxy"
                return problems.append(ClusterProblem("no_response", node.title, text))
            }
            nodes[index].responds = true
            problems += report.data["problems"].items.map {
                ClusterProblem($0, reportedBy: node.name)
            }
            unlistedCount = max(unlistedCount, report.data["more_problems"].integer)
            noteLags(in: report.data["nodes"].items)
            guard let known = report.registeredCount, known != nodes.count else { return }
            let text = "\(node.title) knows \(known) nodes instead of \(nodes.count): wait for it"
            problems.append(ClusterProblem("members_differ", node.title, text))
        }
    }

    private mutating func noteLags(in peers: [JSONTree]) {
        for peer in peers {
            guard let index = nodes.firstIndex(where: { $0.advertised == peer["address"].text })
            else { continue }
            nodes[index].lagMilliseconds = max(
                nodes[index].lagMilliseconds, peer["lag_milliseconds"].integer)
        }
    }

    private static func ask(_ nodes: [ClusterNode]) -> [Reply] {
        let replies = Mutex([Reply](repeating: .failure(.unreachable("")), count: nodes.count))
        let group = DispatchGroup()
        for (index, node) in nodes.enumerated() {
            DispatchQueue(label: "discovery.status").async(group: group) {
                let reply = Reply { () throws(CommandFailure) in try ask(node, among: nodes) }
                replies.withLock { $0[index] = reply }
            }
        }
        group.wait()
        return replies.withLock { $0 }
    }

    private static func ask(_ node: ClusterNode, among all: [ClusterNode]) throws(CommandFailure)
        -> Report
    {
        let registry = try RegistryConnection([node.address])
        let count = try ClusterNode.all(at: registry, seconds: seconds)?.count
        do throws(CommandFailure) {
            let answer = try registry.get(path: NodeStatus.path, [], seconds: seconds)
            return Report(data: try answer.checked("").data, registeredCount: count)
        } catch .refused(404, _) {
            let problems = try EarlierNode(node, at: registry).problems(among: all)
            return Report(
                data: .record(["problems": .list(problems.map(\.tree))]), registeredCount: count)
        }
    }
}
