internal import DiscoveryHTTP
internal import DiscoveryShared

/// The authenticated sender of an operation, whatever carried it.
struct Caller {
    let source: SourceAddress
    /// An IP literal.
    let address: String
    /// The caller has shown `cluster.token`, or has an address in `cluster.allow`. False where
    /// neither is configured, because nobody can show it then.
    var isNode = false
    /// The caller came through the admin listener.
    var isAdmin = false
    /// Nil if there are no ACLs, or the caller is a node.
    var principal: Principals.Principal?

    /// The protocol has found a token that is nobody's, or has expired.
    var hasUnknownToken = false

    /// The principal whose ACLs apply; nil if none do.
    var restricted: Principals.Principal? { isAdmin ? nil : principal }

    /// Whether it may drain any instance.
    var isOperator: Bool { isAdmin || isNode || IPAddress(address)?.isLoopback == true }

    /// The name of the principal, unless the caller is an operator.
    var team: String? { isOperator ? nil : principal?.name }

    /// As the audit log names it.
    var name: String { isNode ? "a node or its operator" : principal?.name ?? "others" }
}
