internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// One stream in the gateway: who calls, and what for. Owned by the stream and by its waits.
final class StreamClient: GRPCStreamHandler {
    /// With the exchange, but without its subscriptions.
    private static let ownBytes = 672

    let stream: GRPCStream
    let exchange: any StreamExchange
    /// The row of its route in `RequestCounts`.
    let row: Int
    let protocolName: String
    /// A hash of the client's address and token; see `RecentReads`.
    private(set) var hash: UInt64 = 0
    var followsCatalog = false
    private(set) var consumer: [UInt8] = []
    private(set) var waits = CompactMap<Subscription.Name, StreamWait>()
    private unowned let gateway: StreamGateway
    private var token: [UInt8]?
    /// Looking for names in a certificate takes longer than the rest of a query.
    private var certified: (among: Principals, names: Set<String>)?
    /// How many waits have a `rejection`.
    private var refusedCount: Int32 = 0
    private var isNew = true
    private(set) var isOver = false

    init(
        _ stream: GRPCStream, _ head: GRPCHead, _ route: StreamRoute, row: Int,
        in gateway: StreamGateway
    ) {
        (self.stream, self.row, self.gateway) = (stream, row, gateway)
        (exchange, protocolName) = (route.open(stream.source.scope), route.protocolName)
        token =
            head.header("discovery-token").map { Array($0.utf8) }
            ?? head.header("authorization").flatMap { Token.read(authorization: Array($0.utf8)) }
        stream.handlerByteCount = Self.ownBytes + (token?.count ?? 0)
    }

    // MARK: GRPCStreamHandler

    func received(_ message: Span<UInt8>) { gateway.receive(message, from: self) }

    func nextMessage() -> GRPCMessage? {
        let message = exchange.nextMessage()
        if message != nil { gateway.count(.outcome(0), for: self) }
        return message
    }

    func ended() { if !Swift.exchange(&isOver, with: true) { gateway.forget(self) } }

    var unsentCount: Int { exchange.unsentCount }

    // MARK: Who calls

    func introduce(by request: StreamRequest) {
        guard Swift.exchange(&isNew, with: false) else { return }
        // gRPC opens a stream for each app, all under one name, whose memory they share.
        let known = (stream.siblingHandler as? StreamClient)?.consumer ?? []
        consumer = known == request.consumer ? known : request.consumer
        token = token ?? request.token
        let names = Array(stream.remoteAddress.utf8) + (token ?? [])
        hash = ByteHash.common.wide(names.span)
        stream.handlerByteCount += (request.token?.count ?? 0) + consumer.count
    }

    /// Found anew for each query, because tokens expire and ACLs change. `now`: seconds since 1970.
    func caller(_ peers: PeerGuard, _ principals: Principals?, at now: Int) -> Caller {
        let (address, shown) = (stream.remoteAddress, token ?? [])
        var caller = Caller(
            source: stream.source, address: address,
            isNode: peers.admits(remote: address, token: shown.span))
        guard let principals, !caller.isNode else { return caller }
        if certified?.among !== principals {
            certified = (principals, Set(principals.certificates.filter(stream.isCertified)))
        }
        if let token {
            caller.hasUnknownToken = principals.owner(of: token)?.isInForce(at: now) != true
        }
        caller.principal = principals.principal(
            Credentials(token: token, remote: address, names: certified?.names ?? []), at: now)
        return caller
    }

    // MARK: Waits

    func add(_ subscription: Subscription, isKnownShared: Bool) -> StreamWait {
        let wait = StreamWait(subscription, of: self, isKnownShared: isKnownShared)
        waits[wait.name] = wait
        stream.handlerByteCount += StreamWait.byteCount + 2 * wait.name.count
        return wait
    }

    func remove(_ name: Subscription.Name) -> StreamWait? {
        guard let wait = waits.removeValue(forKey: name) else { return nil }
        note(nil, of: wait)
        wait.client = nil
        // A stream that has ended has given all back at once.
        if !isOver { stream.handlerByteCount -= StreamWait.byteCount + 2 * name.count }
        return wait
    }

    /// Notes the result of the wait's last query.
    func note(_ rejection: Rejection?, of wait: StreamWait) {
        refusedCount += (rejection == nil ? 0 : 1) - (wait.rejection == nil ? 0 : 1)
        wait.rejection = rejection
    }

    /// Why the stream is of no use; nil while one of its subscriptions is served, or may be.
    var refusal: Rejection? {
        Int(refusedCount) == waits.count ? waits.first?.value.rejection : nil
    }
}
