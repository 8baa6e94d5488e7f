/// A step in the change of the cluster token. Nodes accept all tokens of their file and send the
/// first, so the nodes before and after each step admit each other.
package enum TokenRotation: String, CaseIterable, Sendable {
    case add, use, retire

    /// Comments before the second token, by which the file tells the last step.
    private static let (next, previous) = ("# next", "# previous")

    /// The token file after this step. A step that is repeated changes nothing.
    func applied(to text: String) throws(ConfigurationProblems) -> String {
        var lines = text.split(whereSeparator: \.isNewline).map(String.init)
        let last: TokenRotation? =
            switch lines.count {
            case 1: .retire
            case 3: [Self.next: .add, Self.previous: .use][lines[1]]
            default: nil
            }
        switch (last, self) {
        case (.add?, .add), (.use?, .use), (.retire?, .retire): return text
        case (.retire?, .add): lines += [Self.next, Token.make()]
        case (.add?, .use): lines = [lines[2], Self.previous, lines[0]]
        case (.use?, .retire): lines = [lines[0]]
        case (nil, _):
            throw ConfigurationProblems("cluster.token must have a single line to be rotated")
        case (let last?, _):
            throw ConfigurationProblems(
                "the next step is --rotate-token \(last.following), and not \(self)")
        }
        return lines.map { $0 + "\n" }.joined()
    }

    package var following: TokenRotation {
        switch self {
        case .add: .use
        case .use: .retire
        case .retire: .add
        }
    }
}
