internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Adds the `NodeStatement` to the responses of the clients that ask for it.
extension Gateway {
    private var clock: Int64 { Int64(loop.wallNanoseconds / 1_000_000) }

    /// A request that the node itself has postponed was in time.
    func refuseIfLate(_ request: borrowing Request) throws(Rejection) {
        guard let text = WebPages.text(of: NodeStatement.deadlineHeader, in: request),
            let deadline = Int64(text), clock > deadline, !request.wasPostponed
        else { return }
        throw Rejection("the write has arrived after its deadline", refusal: .notReady)
    }

    /// Nil if the client has not asked.
    @inline(__always)
    func audience(of request: borrowing Request, _ entry: Router.Entry?) -> StatementAudience? {
        guard request.withHeader(NodeStatement.header, { $0 != nil }) else { return nil }
        // Behind a proxy that is not trusted, all clients have the proxy's address.
        guard let entry, request.isFromTrustedProxy else { return .everybody }
        if entry.route.showsCaller { return .caller }
        guard context.rights.deniesApps else { return .everybody }
        // Without a token in force, the address decides about the rights.
        let token = entry.route.token?(request) ?? Token.sent(with: request)
        let owner = token.flatMap { context.rights.principals?.owner(of: $0) }
        return owner?.isInForce(at: loop.wallSeconds) == true ? .everybody : .caller
    }

    @inline(__always)
    func stated(_ head: ResponseHead, for audience: StatementAudience?) -> ReplyHead {
        guard let audience else { return head.http }
        var statement = NodeStatement(context.cluster, zone: context.protocolContext.node.zone)
        (statement.clock, statement.isWaiting) = (clock, context.queue.isWaiting)
        statement.honoursAge = true
        (statement.dependsOnCaller, statement.lists) = (audience == .caller, head.lists)
        return ReplyHead(head.http, adding: ("\(NodeStatement.header)", statement.text))
    }
}
