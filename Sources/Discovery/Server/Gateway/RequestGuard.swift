internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// What a request must pass before it is decoded: the rate limit, and the guard against web pages.
final class RequestGuard {
    /// Strong, as in `LoopDriver`.
    private let loop: EventLoop
    private let rates: RateLimiter
    private let audit: AuditLog
    private let adminListener: Int?
    private let hasLogin: Bool
    private let localListeners: [Bool]
    private let hostNames: Set<String>

    init(loop: EventLoop, context: GatewayContext) {
        (self.loop, rates) = (loop, context.rates[loop.index])
        (audit, adminListener) = (context.audit, context.adminListener)
        hasLogin = context.admin.login.isRequired
        (localListeners, hostNames) = (context.localListeners, context.hostNames)
    }

    /// Responds and returns true if a port on loopback is called by a name that a stranger may own.
    @inline(__always)
    func refusesHost(of request: borrowing Request) -> Bool {
        guard localListeners[request.listener],
            WebPages.hasForeignHost(request, ownNames: hostNames), !request.isFromTrustedProxy
        else { return false }
        audit.noteWebPage(request, isWrite: false)
        WebPages.refuseHost(
            of: request, proxyRemedy: ". List a proxy in httpServer.trusted_proxies", on: loop)
        return true
    }

    /// Returns true if the request was postponed, and throws if it is refused unread.
    @inline(__always)
    func holdsBack(_ request: borrowing Request, _ policy: Policy, _ peers: PeerGuard)
        throws(Rejection) -> Bool
    {
        if policy.rate == .limited, try postponeIfOverRate(request, peers) { return true }
        if policy.access != .read { try refuseWebPage(request) }
        return false
    }

    /// Lets the request wait for a second if its client asks too much. Refusing it would cost more:
    /// clients then change the node, and fetch everything anew. Throws only if many requests of the
    /// client wait already.
    private func postponeIfOverRate(_ request: borrowing Request, _ peers: PeerGuard)
        throws(Rejection) -> Bool
    {
        if request.wasPostponed || request.listener == adminListener { return false }
        let verdict = rates.judge(request.source, at: Int64(clamping: loop.monotonicNanoseconds))
        if verdict == .serve || peers.knows(request) { return false }
        if verdict == .refuse { throw RateLimiter.rejection }
        loop.postpone(request.ticket)
        return true
    }

    /// Throws if a browser sends this write for a web page that is not the dashboard.
    private func refuseWebPage(_ request: borrowing Request) throws(Rejection) {
        let isAdmin = request.listener == adminListener
        guard
            let rejection = WebPages.rejection(
                ofWrite: request, isAdmin: isAdmin, hasLogin: hasLogin)
        else { return }
        audit.noteWebPage(request, isWrite: true)
        throw rejection
    }
}
