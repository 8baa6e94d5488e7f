internal import DiscoveryCore
internal import DiscoveryWire

/// The problems that show only when a command compares the nodes.
enum ClusterProblem {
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

    static func of(_ kind: Kind, _ subject: String, _ cause: String, remedy: String) -> API.Problem
    {
        let node = kind == .noResponse || kind == .membersDiffer ? subject : ""
        var body = API.Problem(
            Problem(
                .notReady, subject, .critical, blocksRestart: true, node: node, cause,
                remedy: remedy))
        (body.kind, body.ends) = (kind.rawValue, kind.ending)
        return body
    }
}

extension API.Problem {
    var line: String {
        text + (beginTimestamp.map { " (since \(LocalTime.text(WallTime($0))))" } ?? "")
    }

    /// Has `seen_by` even if only the command has seen the problem.
    var listed: JSONTree { seenBy.isEmpty ? tree.adding(["seen_by": .list([])]) : tree }
}
