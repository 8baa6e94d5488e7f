internal import DiscoveryWire

/// A problem that nodes report, or that shows when a command compares them. Kind and severity are
/// texts, because a node of a later release may know more.
struct ClusterProblem {
    let kind: String
    let subject: String
    let text: String
    private(set) var severity = Problem.Severity.critical.rawValue
    private(set) var blocksRestart = true
    /// The names of the nodes that report it.
    private(set) var reporters: [String] = []

    init(_ kind: String, _ subject: String, _ text: String) {
        (self.kind, self.subject, self.text) = (kind, subject, text)
    }

    init(_ tree: JSONTree, reportedBy node: String) {
        self.init(tree["kind"].text, tree["subject"].text, tree["text"].text)
        (severity, reporters) = (tree["severity"].text, [node])
        blocksRestart = tree["blocks_restart"] == .boolean(true)
    }

    private var isCritical: Bool { severity == Problem.Severity.critical.rawValue }

    /// Has each problem once, as grave as any node sees it. The critical ones come first.
    static func merged(_ all: [ClusterProblem]) -> [ClusterProblem] {
        var (merged, places) = ([ClusterProblem](), [[String]: Int]())
        for problem in all {
            guard let place = places[[problem.kind, problem.subject]] else {
                places[[problem.kind, problem.subject]] = merged.count
                merged.append(problem)
                continue
            }
            merged[place].reporters += problem.reporters
            if problem.isCritical { merged[place].severity = problem.severity }
            if problem.blocksRestart { merged[place].blocksRestart = true }
        }
        return merged.filter(\.isCritical) + merged.filter { !$0.isCritical }
    }

    /// Names the reporters, unless all nodes are, or only the node that the problem is about.
    func line(among nodeCount: Int) -> String {
        let isPlain =
            reporters.isEmpty || reporters.count == nodeCount
            || (reporters.count == 1 && subject.contains("\(reporters[0]) ("))
        return isPlain ? text : "\(text) (seen by \(reporters.joined(separator: ", ")))"
    }

    var tree: JSONTree {
        .record([
            "kind": .text(kind), "subject": .text(subject), "severity": .text(severity),
            "text": .text(text), "blocks_restart": .boolean(blocksRestart),
            "seen_by": .texts(reporters),
        ])
    }
}
