internal import DiscoveryWire

/// A problem that nodes report, or that shows when a command compares them.
struct ClusterProblem {
    private(set) var body: API.Problem
    /// The names of the nodes that report it.
    private var reporters: [String] = []

    /// What only a comparison of the nodes shows. Each kind forbids a restart.
    enum Kind: String {
        case noResponse = "no_response"
        case nodesMissing = "nodes_missing"
        case membersDiffer = "members_differ"
        case problemsOmitted = "problems_omitted"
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
