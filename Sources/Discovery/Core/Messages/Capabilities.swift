/// What a node can do beyond what its exchange version implies. Nodes announce it with each
/// response.
package struct Capabilities: OptionSet, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// The node responds to an `Inquiry`, and makes the checks that release 1.1 cannot: the
    /// implicit ones of permanent instances, and those behind a stand-in.
    package static let witness = Capabilities(rawValue: 1)
    /// The node keeps traffic rules, and its consumers follow them.
    package static let traffic = Capabilities(rawValue: 2)

    /// The capabilities of this release.
    package static let all: Capabilities = [.witness, .traffic]
}
