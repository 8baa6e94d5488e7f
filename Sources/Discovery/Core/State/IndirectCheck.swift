/// What a node finds of one check. The raw values are on the wire.
///
/// The greatest status of several nodes counts. So a time-out counts only if nobody has an answer,
/// or may still get one.
package enum CheckStatus: UInt8, Comparable, Sendable {
    /// The node cannot make the check.
    case unable
    case timedOut
    /// The node has too few results so far.
    case pending
    case failing
    /// The check passes, or warns.
    case passing

    package static func < (one: CheckStatus, other: CheckStatus) -> Bool {
        one.rawValue < other.rawValue
    }
}

/// One node's question to another about an instance, or its notice of one.
package struct IndirectCheckRequest: Equatable, Sendable {
    package var key: InstanceKey
    /// A hash of the checks that are meant.
    package var signature: UInt64
    /// How long ago a run may have begun to count as recent. Nil: no response is wanted.
    package var ageMax: TimeSpan?
    /// Whether the instance times out at the sender, so that the receiver should ask for indirect
    /// checks too.
    package var isSuspected = false
    /// Whether the sender would respond differently than before.
    package var hasNews = false

    var sizeEstimate: Int { key.packed.count + 32 }

    package init(key: InstanceKey, signature: UInt64) {
        self.key = key
        self.signature = signature
    }
}

/// The response to an `IndirectCheckRequest`.
package struct IndirectCheckResponse: Equatable, Sendable {
    /// The position of the request in its message.
    package var request: UInt32 = 0
    /// One for each check; none if the node has no instance with these checks.
    package var statuses: [CheckStatus]
    /// Whether the statuses of all probes come from recent runs.
    package var isRecent: Bool
    /// What the first check with a time-out has run into.
    package var reason: Reason
    /// For how long time-outs have kept the instance out at the node.
    package var outFor: TimeSpan?
    /// Whether the node has seen the instance time out during a mass time-out.
    package var isOfMassTimeout = false

    package init(statuses: [CheckStatus] = [], isRecent: Bool = true, reason: Reason = .none) {
        self.statuses = statuses
        self.isRecent = isRecent
        self.reason = reason
    }

    subscript(check: Int) -> CheckStatus { check < statuses.count ? statuses[check] : .unable }
}
