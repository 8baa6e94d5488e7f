internal import DiscoveryHTTP

/// Finds out who sends an HTTP request. One for each loop.
///
/// Remembers whose token each connection has sent. Nearly all its requests send the same one, and
/// comparing it takes a tenth of the time of looking it up.
struct Authenticator {
    private struct Known {
        /// The header with the token, as it was sent.
        let credential: [UInt8]
        let principal: Principals.Principal
    }

    /// At `Ticket.slot`. A new connection may have the slot of an old one, so what is remembered
    /// counts only if the request shows it too.
    private var known: [Known?] = []
    /// What `known` was found in.
    private var principals: Principals?

    /// `token`: one that the protocol has found. `now` is in seconds since 1970.
    mutating func caller(
        of request: borrowing Request, token: [UInt8]?, isAdmin: Bool, peers: PeerGuard,
        principals: Principals?, at now: Int
    ) -> Caller {
        var caller = Caller(
            source: request.source, address: request.remoteAddress, isNode: peers.knows(request),
            isAdmin: isAdmin)
        (caller.trustsLoopback, caller.isProxied) = (peers.trustsLoopback, request.isProxied)
        guard let principals, !caller.isNode else { return caller }
        if let token {
            caller.hasUnknownToken = principals.owner(of: token)?.isInForce(at: now) != true
        }
        if let token {
            let credentials = Credentials(request, token: token, among: principals)
            caller.principal = principals.principal(credentials, at: now)
        } else {
            (caller.principal, caller.isTokenIgnored) = principal(
                of: request, among: principals, at: now)
        }
        return caller
    }

    /// The owner of the request's token, if the connection has shown that token before.
    func remembered(for request: borrowing Request, among principals: Principals?, at now: Int)
        -> Principals.Principal?
    {
        let slot = request.ticket.slot
        guard self.principals === principals, known.indices.contains(slot), let last = known[slot],
            last.principal.isInForce(at: now), Token.isShown(last.credential, by: request)
        else { return nil }
        return last.principal
    }

    private mutating func principal(
        of request: borrowing Request, among principals: Principals, at now: Int
    ) -> (Principals.Principal, isTokenIgnored: Bool) {
        if self.principals !== principals { (self.principals, known) = (principals, []) }
        if let last = remembered(for: request, among: principals, at: now) { return (last, false) }
        let slot = request.ticket.slot
        let caller = Credentials(request, among: principals)
        let found = principals.principal(caller, at: now)
        let owner = caller.token.flatMap(principals.owner)
        if found === owner, let credential = Token.credential(of: request) {
            while known.count <= slot { known.append(nil) }
            known[slot] = Known(credential: credential, principal: found)
        }
        return (found, caller.token != nil && owner == nil)
    }
}

extension Caller {
    /// For an operator's action: names an operator that calls from the address of a node, and notes
    /// what a refusal says of the token. `now` is in seconds since 1970.
    mutating func nameToken(
        of request: borrowing Request, among principals: Principals?, at now: Int
    ) {
        guard let token = Token.sent(with: request) else { return }
        let owner = principals?.owner(of: token)
        (hasToken, isTokenIgnored) = (true, owner == nil && (isAdmin || !isNode))
        if let owner, isNode, owner.isOperator, owner.isInForce(at: now) { principal = owner }
    }
}

extension Request {
    /// Whether a proxy names a client. The request's address then says nothing about its sender.
    var isProxied: Bool { withHeader("X-Forwarded-For") { $0 != nil } }
}

extension EventLoop {
    /// Since 1970, for the expiry of principals.
    var wallSeconds: Int { Int(wallNanoseconds / 1_000_000_000) }
}
