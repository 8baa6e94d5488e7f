/// A step in the change of the cluster token. Nodes accept all tokens of their file and send the
/// first, so the nodes before and after each step admit each other.
package enum TokenRotation: String, CaseIterable, Sendable {
    case add, use, retire

    /// Comments before the second token, by which the file tells the last step.
    private static let (next, previous) = ("# next", "# previous")

    /// The token file after this step. A step that is repeated changes nothing.
    func applied(to text: String) throws(ConfigurationProblems) -> String {
        let lines = text.split(whereSeparator: \.isNewline).map(String.init)
        var tokens = NodeAdmission.tokens(in: text)
        let marks = [Self.next: TokenRotation.add, Self.previous: .use]
        let comments = lines.filter { marks[$0] == nil && NodeAdmission.tokens(in: $0).isEmpty }
        let last: TokenRotation? =
            switch tokens.count {
            case 1: .retire
            case 2: lines.compactMap { marks[$0] }.last
            default: nil
            }
        switch (last, self) {
        case (.add?, .add), (.use?, .use), (.retire?, .retire): return text
        case (.retire?, .add): tokens += [Self.next, Token.make()]
        case (.add?, .use): tokens = [tokens[1], Self.previous, tokens[0]]
        case (.use?, .retire): tokens = [tokens[0]]
        case (nil, _):
            throw ConfigurationProblems("cluster.token must have a single token to be rotated")
        case (let last?, _):
            throw ConfigurationProblems(
                "the next step is --rotate-token \(last.following), and not \(self)")
        }
        return (comments + tokens).map { $0 + "\n" }.joined()
    }

    package var following: TokenRotation {
        switch self {
        case .add: .use
        case .use: .retire
        case .retire: .add
        }
    }
}
