internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The way of HTTP requests to the node. One for each loop, on its thread.
///
/// A request enters in `receive`: it is routed, limited, decoded and authorized. Its outcome comes
/// to `deliver`, which audits and encodes it. Every response is counted in `count`.
final class Gateway {
    /// Strong, as in `LoopDriver`.
    let loop: EventLoop
    let context: GatewayContext
    let counts: RequestCounts
    let requestGuard: RequestGuard
    let audit: PendingAudit
    /// By the position of the listener.
    private var routers: [Router]
    var authenticator = Authenticator()
    var authorizer: Authorizer
    var reads = RecentReads()
    var pending = PendingRequests()
    var responder: Responder
    let lists: WaitingLists
    /// The requests whose `FollowUpOperations` goes on in the next turn.
    var resumed: [Ticket] = []
    /// The responses of this turn. They are counted together, under one lock.
    var responses: [RequestCounts.Sample] = []

    init(loop: EventLoop, context: GatewayContext, lists: WaitingLists) {
        self.loop = loop
        self.context = context
        self.lists = lists
        counts = context.counts[loop.index]
        requestGuard = RequestGuard(loop: loop, context: context)
        audit = PendingAudit(context.audit)
        routers = context.protocols.routers(
            for: context.audiences, in: context.protocolContext, counts: counts)
        authorizer = Authorizer(peers: context.peers, rights: context.rights, audit: context.audit)
        responder = Responder(memory: context.memory)
    }

    /// Takes the settings that can change while the node runs.
    func reconfigure(_ configuration: Configuration) {
        var changed = context.protocolContext
        changed.wire.pollHold = configuration.wire.pollHold
        changed.wire.limits.appsMax = configuration.wire.limits.appsMax
        routers = configuration.protocols.routers(
            for: context.audiences, in: changed, counts: counts)
    }

    // MARK: Entry

    /// Adds the request's operation to the batch, or responds at once, or postpones the request.
    func receive(_ request: borrowing Request, into batch: inout Batch) {
        if requestGuard.refusesHost(of: request) { return }
        let isAdmin = request.listener == context.adminListener
        if isAdmin, refusesAdmin(request) { return }
        let (router, method) = (routers[request.listener], request.method)
        let (ticket, now) = (request.ticket, loop.monotonicNanoseconds)
        switch request.withTarget({ path, _ in router.find(method, path) }) {
        case .failed where isAdmin || context.admin.isReadiness(request):
            context.admin.answer(request, authorizer.peers, on: loop)
        case .failed(let response, let row):
            let head = stated(response.head, for: audience(of: request, nil))
            loop.reply(ticket, head, response.body)
            responses.append(.init(row: row, code: response.head.code, start: now))
        case .found(let entry, let parameters):
            var entered = PendingRequest(
                ticket: ticket, row: entry.row, source: request.source,
                start: request.wasPostponed ? pending.start(inSlotOf: ticket) ?? now : now,
                encoder: entry.route.encoder)
            entered.logsRefusal = entry.route.logsRefusals
            if let route = entry.route.native {
                entered.conventions = NativeConventions(of: request, to: route)
            }
            entered.audience = audience(of: request, entry)
            let mark = batch.mark
            do throws(Rejection) {
                if entered.audience != nil { try refuseIfLate(request) }
                switch try admit(request, entry, parameters, &entered, &batch) {
                case .submitted: return pending.insert(consume entered)
                case .postponed: pending.insert(entered)
                case .served(let response): send(response, to: entered)
                }
            } catch {
                finish(entered, with: error.outcome)
            }
            batch.rewind(to: mark)
        }
    }

    private func refusesAdmin(_ request: borrowing Request) -> Bool {
        let (router, method) = (routers[request.listener], request.method)
        var need: AdminLogin.Need?
        if case .found(let entry, _) = request.withTarget({ path, _ in router.find(method, path) })
        {
            need = entry.route.isPublic ? .nothing : .anyToken
        }
        return context.admin.refuse(request, routeNeed: need, authorizer.peers, on: loop)
    }

    /// Removes the writes whose clients have hung up since; see `StallWatch`.
    func dropAbandoned(from batch: inout Batch) {
        batch.inputs.removeAll { input in
            guard case .requested(let id, let operation) = input else { return false }
            let ticket = Ticket(rawValue: id.rawValue)
            guard Policy(of: operation).isDroppedAfterStall, loop.dropIfHungUp(ticket) else {
                return false
            }
            audit.end(ticket, .abandoned)
            return true
        }
    }

    /// Adds the next operations of the requests that take several.
    func resume(into batch: inout Batch) {
        if resumed.isEmpty { return }
        for ticket in exchange(&resumed, with: []) {
            guard let operation = pending.followUps(of: ticket)?.operation(in: &batch) else {
                continue
            }
            batch.inputs.append(.requested(RequestID(ticket.rawValue), operation))
        }
    }
}
