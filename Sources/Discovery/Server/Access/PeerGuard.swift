internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryShared
internal import DiscoveryWire

/// Decides which callers may act as nodes of the cluster. The writes of a node are trusted: they
/// set versions and go on to all other nodes, and those to `infra.discovery` decide which addresses
/// clients and nodes call.
///
/// Every caller may, until a token or addresses are configured. bilibili nodes cannot send a token,
/// so they are admitted by their addresses.
struct PeerGuard: Sendable {
    /// The header that carries the token.
    static let header: StaticString = "Discovery-Token"
    static let rejection = Rejection(
        "only nodes of the cluster may send this: the sender needs this node's cluster.token in "
            + "the header Discovery-Token, or an address in cluster.allow of this node",
        refusal: .forbidden)

    /// Empty: none.
    private let token: [UInt8]
    private let allow: [AddressRange]
    /// Whether a caller on loopback is an operator.
    private(set) var trustsLoopback = true

    init(token: String, allow: [AddressRange]) {
        self.token = Array(token.utf8)
        self.allow = allow
    }

    init(_ settings: NodeAdmission) {
        self.init(token: settings.token, allow: settings.allow)
        trustsLoopback = settings.trustsLoopback
    }

    var isOpen: Bool { token.isEmpty && allow.isEmpty }

    func isClusterToken(_ given: Span<UInt8>) -> Bool {
        !token.isEmpty && Token.isSame(token, given)
    }

    /// Whether a caller with this address, an IP literal, and this token counts as a node.
    func admits(remote: String, token given: Span<UInt8>?) -> Bool {
        if isOpen { return true }
        if let given, isClusterToken(given) { return true }
        guard !allow.isEmpty, let address = IPAddress(remote) else { return false }
        return allow.contains { $0.contains(address) }
    }

    /// Whether the sender has shown that it is a node; see `Caller.isNode`.
    func knows(_ request: borrowing Request) -> Bool {
        if isOpen { return false }
        let remote = request.remoteAddress
        if request.withHeader(Self.header, { admits(remote: remote, token: $0) }) { return true }
        return request.withHeader("Authorization") { value in
            guard let value, !token.isEmpty, value.count > Self.bearer.count,
                Self.bearer.indices.allSatisfy({ value[$0] == Self.bearer[$0] })
            else { return false }
            return Token.isSame(token, value.extracting(Self.bearer.count...))
        }
    }

    private static let bearer = Array("Bearer ".utf8)

    /// The ways to be an operator, for the end of a refusal.
    var operatorAdvice: String {
        "the token of a principal with operator = true or the cluster.token in the header "
            + "Discovery-Token, which the commands take from the variable DISCOVERY_TOKEN. Or ask "
            + (trustsLoopback ? "a node at 127.0.0.1 on its own machine, or " : "a node ")
            + "from an address in its cluster.allow"
    }
}
