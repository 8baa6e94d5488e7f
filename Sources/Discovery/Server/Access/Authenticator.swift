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
        guard let principals, !caller.isNode else { return caller }
        if let token {
            caller.hasUnknownToken = principals.owner(of: token)?.isInForce(at: now) != true
        }
        caller.principal =
            if let token {
                principals.principal(Credentials(request, token: token, among: principals), at: now)
            } else {
                principal(of: request, among: principals, at: now)
            }
        return caller
    }

    private mutating func principal(
        of request: borrowing Request, among principals: Principals, at now: Int
    ) -> Principals.Principal {
        if self.principals !== principals { (self.principals, known) = (principals, []) }
        let slot = request.ticket.slot
        if known.indices.contains(slot), let last = known[slot],
            last.principal.isInForce(at: now), Token.isShown(last.credential, by: request)
        {
            return last.principal
        }
        let caller = Credentials(request, among: principals)
        let found = principals.principal(caller, at: now)
        if let token = caller.token, found === principals.owner(of: token),
            let credential = Token.credential(of: request)
        {
            while known.count <= slot { known.append(nil) }
            known[slot] = Known(credential: credential, principal: found)
        }
        return found
    }
}
