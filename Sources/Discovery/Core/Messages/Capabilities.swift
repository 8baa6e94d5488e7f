/// What a node can do beyond what its protocol version implies. Nodes announce it with each
/// response.
package struct Capabilities: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// The node responds to an `IndirectCheckRequest`, and makes the checks that release 1.1
    /// cannot: the implicit ones of permanent instances, and those behind a stand-in.
    package static let indirectChecks = Capabilities(rawValue: 1)
    /// The node keeps traffic rules, and its consumers follow them.
    package static let traffic = Capabilities(rawValue: 2)
    /// The node keeps splits and warm-ups, and its consumers follow them.
    package static let shaping = Capabilities(rawValue: 4)
    /// The node takes compressed messages and heartbeats by digest, and reports on its links.
    package static let compact = Capabilities(rawValue: 8)
    /// The node compares `DigestGroups`, and exchanges `ZoneResult`s with other zones.
    package static let summary = Capabilities(rawValue: 16)

    /// The capabilities of this release.
    package static let all: Capabilities = [
        .indirectChecks, .traffic, .shaping, .compact, .summary,
    ]

    /// What a node needs to keep the traffic rule with this key.
    init(keeping rule: InstanceKey) {
        self = OperatorRule.Subject(rule)?.kind.isShaping == true ? .shaping : .traffic
    }
}
