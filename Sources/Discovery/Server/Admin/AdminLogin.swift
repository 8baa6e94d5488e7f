internal import DiscoveryHTTP

/// Lets only callers with a token use the admin port. An address is not enough here.
struct AdminLogin: Sendable {
    enum Need {
        /// Health probes, and the dashboard's files, which have the form for the token.
        case nothing
        /// Metrics name all apps, but a scraper should not hold the token of an operator.
        case reader
        case operatorRights
    }

    let rights: Rights
    let audit: AuditLog

    private static let head = ReplyHead(
        status: 401, reason: "Unauthorized", contentType: "text/plain; charset=utf-8",
        headers: [(name: "WWW-Authenticate", value: "Bearer")])
    private static let text =
        "send the cluster.token, or the token of a principal with operator = true, as "
        + "Authorization: Bearer TOKEN. For metrics, a token that may read all apps is enough\n"

    /// Responds and returns true if the request lacks the token that it needs.
    func refuse(_ request: borrowing Request, _ need: Need, _ peers: PeerGuard, on loop: EventLoop)
        -> Bool
    {
        if need == .nothing { return false }
        if let token = Token.sent(with: request) {
            if peers.isClusterToken(token.span) { return false }
            if let owner = rights.principals?.owner(of: token),
                owner.isInForce(at: loop.wallSeconds),
                owner.isOperator || (need == .reader && owner.read == nil)
            {
                return false
            }
            audit.noteRefusal(
                "a token was refused at the admin port (from \(request.remoteAddress))",
                .refusedReads, from: request.source)
        }
        loop.reply(request.ticket, Self.head, SharedBody(Array(Self.text.utf8)))
        return true
    }
}
