internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform

/// The authenticated sender of an operation, whatever carried it.
struct Caller {
    let source: SourceAddress
    /// An IP literal.
    let address: String
    /// The caller has shown `cluster.token`, or has an address in `cluster.allow`. Being a seed
    /// is not enough; see `PeerGuard.mayReplicate`.
    var isNode = false
    /// The caller came through the admin listener, and is no viewer.
    var isAdmin = false
    /// The caller has logged in at the admin port with a token that is not an operator's.
    var isViewer = false
    /// Nil if there are no ACLs. A node has one only if it shows the token of an operator.
    var principal: Principals.Principal?

    /// See `NodeAdmission.trustsLoopback`.
    var trustsLoopback = true
    /// See `Request.isProxied`.
    var isProxied = false
    /// The protocol has found a token that is nobody's, or has expired.
    var hasUnknownToken = false
    /// The usual headers have a token that is nobody's, so the caller counts as having none.
    var isTokenIgnored = false
    /// Known only for an operator's action.
    var hasToken = false

    /// The principal whose ACLs apply; nil if none do.
    var restricted: Principals.Principal? { isAdmin || isNode ? nil : principal }

    /// Whether the caller may drain any instance, and give any traffic rule.
    var isOperator: Bool {
        isAdmin || isNode || operatorName != nil
            || (trustsLoopback && !isProxied && IPAddress(address)?.isLoopback == true)
    }

    var operatorName: String? { principal?.isOperator == true ? principal?.name : nil }

    /// The name of the principal, unless the caller is an operator.
    var team: String? { isOperator ? nil : principal?.name }

    /// As the audit log names it.
    var name: String { principal?.name ?? (isNode ? "a node or its operator" : "others") }

    func identity(using protocolName: String) -> ClientIdentity {
        ClientIdentity(
            address: address, principal: principal?.name ?? "", protocolName: protocolName)
    }

    /// The end of a refusal, which tells a mistyped token from one that lacks a right.
    var tokenAdvice: String { isTokenIgnored ? "; the token that was sent is unknown" : "" }
}

extension Caller {
    /// Only the token counts, and no address.
    init(viewer: Principals.Principal, source: SourceAddress, address: String) {
        self.init(
            source: source, address: address, isViewer: true, principal: viewer,
            trustsLoopback: false)
    }
}
