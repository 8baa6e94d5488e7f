internal import DiscoveryWire

/// A problem that nodes report, or that shows when a command compares them.
struct ClusterProblem {
    private(set) var body: API.Problem
    /// The names of the nodes that report it.
    private var reporters: [String] = []

    /// Something that the command could not see, or that forbids a restart.
    init(_ kind: String, _ subject: String, _ text: String) {
        body = API.Problem(Problem(.notReady, subject, .critical, blocksRestart: true, text))
        body.kind = kind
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
            if problem.isCritical { merged[place].body.severity = problem.body.severity }
            if problem.body.blocksRestart { merged[place].body.blocksRestart = true }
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
