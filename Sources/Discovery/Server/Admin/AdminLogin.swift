internal import DiscoveryHTTP

/// Checks the tokens of callers at the admin port. An address is not enough here.
struct AdminLogin: Sendable {
    enum Need {
        /// Health probes, and the dashboard's files, which have the form for the token.
        case nothing
        /// The metrics and the dashboard's data, which are limited to what the token may read.
        case anyToken
        case operatorToken
    }

    let rights: Rights
    let audit: AuditLog
    /// Whether all pages need a token, and not only those for operators.
    let isRequired: Bool

    /// Stands for a caller without a valid token.
    private static let anonymous = Principals.Principal(name: "a stranger", read: [])
    private static let head = ReplyHead(
        status: 401, reason: "Unauthorized", contentType: "text/plain; charset=utf-8",
        headers: [(name: "WWW-Authenticate", value: "Bearer")])
    private static let text =
        "send the cluster.token, or the token of a principal with operator = true, as "
        + "Authorization: Bearer TOKEN or in the variable DISCOVERY_TOKEN. "

    /// Stands for a caller with the cluster token.
    private static let node = Principals.Principal(name: "a node or its operator", isOperator: true)

    /// The principal to whose rights the request is limited; nil if it is not limited.
    func viewer(of request: borrowing Request, _ peers: PeerGuard, on loop: EventLoop)
        -> Principals.Principal?
    {
        guard isRequired, case let sender = sender(of: request, peers, on: loop) else { return nil }
        return sender.isOperator ? nil : sender
    }

    func sender(of request: borrowing Request, _ peers: PeerGuard, on loop: EventLoop)
        -> Principals.Principal
    {
        guard let token = Token.sent(with: request) else { return Self.anonymous }
        if peers.isClusterToken(token.span) { return Self.node }
        guard let principal = rights.principals?.owner(of: token),
            principal.isInForce(at: loop.wallSeconds)
        else { return Self.anonymous }
        return principal
    }

    /// Responds and returns true if the request lacks the token that it needs.
    func refuse(_ request: borrowing Request, _ need: Need, _ peers: PeerGuard, on loop: EventLoop)
        -> Bool
    {
        guard need != .nothing, case let sender = sender(of: request, peers, on: loop),
            need == .operatorToken ? !sender.isOperator : sender === Self.anonymous
        else { return false }
        if Token.sent(with: request) != nil {
            audit.noteRefusal(
                "a token was refused at the admin port (from \(request.remoteAddress))",
                .refusedReads, from: request.source)
        }
        let other =
            isRequired
            ? "The metrics and the dashboard take any valid token"
            : "A node without a cluster token needs no token on its own machine"
        loop.reply(request.ticket, Self.head, SharedBody(Array("\(Self.text)\(other)\n".utf8)))
        return true
    }
}
