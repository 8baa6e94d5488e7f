internal import DiscoveryHTTP

/// Lets only callers with a token use the admin port. An address is not enough here.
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

    /// Stands for a caller without a valid token.
    private static let stranger = Principals.Principal(name: "a stranger", read: [])
    private static let head = ReplyHead(
        status: 401, reason: "Unauthorized", contentType: "text/plain; charset=utf-8",
        headers: [(name: "WWW-Authenticate", value: "Bearer")])
    private static let text =
        "send the cluster.token, or the token of a principal with operator = true, as "
        + "Authorization: Bearer TOKEN. The metrics and the dashboard take any valid token\n"

    /// The principal to whose rights the request is limited; nil if an operator sends it.
    func viewer(of request: borrowing Request, _ peers: PeerGuard, on loop: EventLoop)
        -> Principals.Principal?
    {
        guard let token = Token.sent(with: request) else { return Self.stranger }
        if peers.isClusterToken(token.span) { return nil }
        guard let principal = rights.principals?.owner(of: token),
            principal.isInForce(at: loop.wallSeconds)
        else { return Self.stranger }
        return principal.isOperator ? nil : principal
    }

    /// Responds and returns true if the request lacks the token that it needs.
    func refuse(_ request: borrowing Request, _ need: Need, _ peers: PeerGuard, on loop: EventLoop)
        -> Bool
    {
        guard need != .nothing, let viewer = viewer(of: request, peers, on: loop),
            need == .operatorToken || viewer === Self.stranger
        else { return false }
        if Token.sent(with: request) != nil {
            audit.noteRefusal(
                "a token was refused at the admin port (from \(request.remoteAddress))",
                .refusedReads, from: request.source)
        }
        loop.reply(request.ticket, Self.head, SharedBody(Array(Self.text.utf8)))
        return true
    }
}
