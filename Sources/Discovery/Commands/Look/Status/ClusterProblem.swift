internal import DiscoveryWire

/// A problem that nodes report, or that shows when a command compares them.
struct ClusterProblem {
    private(set) var body: API.Problem
    /// The names of the nodes that report it.
    private var reporters: [String] = []

    /// What only a comparison of the nodes shows. Each kind is critical, and forbids a restart.
    /// `make docs` reads the comments of the cases, as it does for `Problem.Kind`.
    enum Kind: String {
        /// A node does not respond to the command, or a proxy responds in its place.
        /// - Remedy: Start the node, or check the addresses in `--server`.
        case noResponse = "no_response"
        /// Fewer nodes are registered than `--count` says.
        /// - Remedy: Start the other nodes.
        case nodesMissing = "nodes_missing"
        /// A node knows more or fewer nodes than the first node that was asked.
        /// - Remedy: Wait.
        case membersDiffer = "members_differ"
        /// A node has left out problems that may forbid a restart.
        /// - Remedy: Mend the listed problems.
        case problemsOmitted = "problems_omitted"
        /// `discovery upgrade-check` has found no second node.
        /// - Remedy: Add a node, or accept an outage during the restart.
        case singleNode = "single_node"

        /// See `Problem.Kind.ending`.
        var ending: String {
            switch self {
            case .noResponse: "the command gets the node's own response"
            case .nodesMissing, .singleNode: "enough nodes are registered"
            case .membersDiffer: "all nodes know each other"
            case .problemsOmitted: "every node can list all its problems"
            }
        }
    }

    init(_ kind: Kind, _ subject: String, _ cause: String, remedy: String) {
        body = API.Problem(
            Problem(.notReady, subject, .critical, blocksRestart: true, cause, remedy: remedy))
        (body.kind, body.ends) = (kind.rawValue, kind.ending)
    }

    init(_ body: API.Problem, reportedBy node: String) { (self.body, reporters) = (body, [node]) }

    private var isCritical: Bool { body.severity == Problem.Severity.critical.rawValue }

    /// Has each problem once, as grave as any node sees it. The critical ones come first.
    static func merged(_ all: [ClusterProblem]) -> [ClusterProblem] {
        var (merged, places) = ([ClusterProblem](), [[String]: Int]())
        for problem in all {
            guard let place = places[[problem.body.kind, problem.body.subject]] else {
                places[[problem.body.kind, problem.body.subject]] = merged.count
                merged.append(problem)
                continue
            }
            merged[place].reporters += problem.reporters
            let blocksRestart = merged[place].body.blocksRestart || problem.body.blocksRestart
            if problem.isCritical, !merged[place].isCritical { merged[place].body = problem.body }
            merged[place].body.blocksRestart = blocksRestart
        }
        return merged.filter(\.isCritical) + merged.filter { !$0.isCritical }
    }

    /// Names the reporters, unless all nodes are, or only the node that the problem is about.
    func line(among nodeCount: Int) -> String {
        let isPlain =
            reporters.isEmpty || reporters.count == nodeCount
            || (reporters.count == 1 && body.subject.contains("\(reporters[0]) ("))
        return body.text + (isPlain ? "" : " (seen by \(reporters.joined(separator: ", ")))")
    }

    var tree: JSONTree { body.tree.adding(["seen_by": .texts(reporters)]) }
}
