internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit
internal import DiscoveryShared
internal import DiscoveryWire

/// The one way between the protocols and the node. One for each loop, on its thread.
///
/// A request enters in `receive`: it is routed, limited, decoded and authorized. Its outcome comes
/// to `deliver`, which audits and encodes it. Every response is counted in `count`.
final class Gateway {
    /// Strong, as in `LoopDriver`.
    let loop: EventLoop
    let context: GatewayContext
    let counts: RequestCounts
    private let screening: Screening
    let audit: PendingAudit
    /// By the position of the listener.
    private var routers: [Router]
    private var authenticator = Authenticator()
    private var authorizer: Authorizer
    private var reads = RecentReads()
    var pending = PendingRequests()
    var responder: Responder
    let lists: WaitingLists
    /// The requests whose `Sequel` goes on in the next turn.
    var resumed: [Ticket] = []
    /// The responses of this turn. They are counted together, under one lock.
    var responses: [RequestCounts.Sample] = []

    init(loop: EventLoop, context: GatewayContext, lists: WaitingLists) {
        self.loop = loop
        self.context = context
        self.lists = lists
        counts = context.counts[loop.index]
        screening = Screening(loop: loop, context: context)
        audit = PendingAudit(context.audit)
        routers = context.protocols.routers(
            for: context.audiences, in: context.protocolContext, counts: counts)
        authorizer = Authorizer(peers: context.peers, rights: context.rights, audit: context.audit)
        responder = Responder(memory: context.memory)
    }

    /// Takes the settings that can change while the node runs.
    func reconfigure(_ configuration: Configuration) {
        authorizer.peers = PeerGuard(configuration.admission)
        var changed = context.protocolContext
        changed.wire.pollHold = configuration.wire.pollHold
        changed.wire.limits.appsMax = configuration.wire.limits.appsMax
        routers = configuration.protocols.routers(
            for: context.audiences, in: changed, counts: counts)
    }

    // MARK: Entry

    /// Adds the request's operation to the batch, or responds at once, or postpones the request.
    func receive(_ request: borrowing Request, into batch: inout Batch) {
        let isAdmin = request.listener == context.adminListener
        if isAdmin, refusesAdmin(request) { return }
        let (router, method) = (routers[request.listener], request.method)
        let (ticket, now) = (request.ticket, loop.monotonicNanoseconds)
        switch request.withTarget({ path, _ in router.find(method, path) }) {
        case .failed where isAdmin: context.admin.answer(request, authorizer.peers, on: loop)
        case .failed(let response, let row):
            loop.reply(ticket, response.head.http, response.body)
            responses.append(.init(row: row, code: response.head.code, start: now))
        case .found(let entry, let parameters):
            var entered = PendingRequest(
                ticket: ticket, row: entry.row, source: request.source,
                start: request.wasPostponed ? pending.start(inSlotOf: ticket) ?? now : now,
                encoder: entry.route.encoder)
            entered.logsRefusal = entry.route.logsRefusals
            let mark = batch.mark
            do throws(Rejection) {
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

    private enum Admission {
        case submitted, postponed
        case served(Response)
    }

    private func admit(
        _ request: borrowing Request, _ entry: Router.Entry, _ parameters: Parameters,
        _ entered: inout PendingRequest, _ batch: inout Batch
    ) throws(Rejection) -> Admission {
        if try screening.holdsBack(request, Policy(of: entry.route.kind), authorizer.peers) {
            return .postponed
        }
        let decoded = try entry.route.decode(request, parameters, &batch)
        return try admit(decoded, of: request, entry, &entered, &batch)
    }

    /// Consumes `decoded`: a copy would cost each renewal some hundred instructions.
    private func admit(
        _ decoded: consuming Decoded, of request: borrowing Request, _ entry: Router.Entry,
        _ entered: inout PendingRequest, _ batch: inout Batch
    ) throws(Rejection) -> Admission {
        let declared = entry.route.kind
        switch consume decoded {
        case .lookup(let lookup, let then):
            let next = try then(lookUp(lookup, for: request, entry), &batch)
            return try admit(next, of: request, entry, &entered, &batch)
        case .renewing(let renewals, let next):
            let admission = try admit(next, of: request, entry, &entered, &batch)
            if case .submitted = admission { batch.inputs += renewals.map(Input.heard) }
            return admission
        case .writes(let first, let rest, let ending):
            let mark = batch.mark
            for write in rest {
                var operation = write.operation(in: &batch)
                try check(&operation, Policy(of: operation), of: request, entry, &entered, &batch)
            }
            batch.rewind(to: mark)
            let next = Decoded.operation(first.operation(in: &batch))
            let admission = try admit(next, of: request, entry, &entered, &batch)
            entered.sequel = Sequel(
                writes: rest[...], ending: ending?.outcome,
                author: identity(of: request, entry),
                channel: Channel(id: request.watchConnection(), source: request.clientBits))
            return admission
        case .blocking(let watched, let query, let encoder):
            let read = Decoded.operation(.query(watched.query(hold: .zero, in: &batch)), encoder)
            let admission = try admit(read, of: request, entry, &entered, &batch)
            entered.sequel = Sequel(watching: watched, query, isCompressed: request.acceptsGzip)
            // The encoder keeps the parameters, and a compiled filter is several times its text.
            let queryBytes = request.withTarget { _, query in query.count }
            if case .submitted = admission, queryBytes > 256 {
                loop.setDelegateMemory(16 * queryBytes, for: request.ticket)
            }
            return admission
        case .logging(let message, let next):
            context.audit.noteRefusal(
                "\(message) (from \(request.remoteAddress))", .refusedWrites, from: request.source)
            return try admit(next, of: request, entry, &entered, &batch)
        case .complaining(let reason, let next):
            context.noteComplaint(reason, of: request.remoteAddress, from: request.source)
            return try admit(next, of: request, entry, &entered, &batch)
        case .response(let response): return .served(response)
        case .unsupported(let message, let response):
            context.audit.noteRefusal(
                "not supported: \(message) (from \(request.remoteAddress))", .refusedWrites,
                from: request.source)
            return .served(response)
        case .operation(var operation, let encoder):
            if let encoder { entered.encoder = encoder }
            let policy = Policy(of: operation)
            // A route that declares another kind gets around nothing.
            if operation.kind != declared,
                try screening.holdsBack(request, policy, authorizer.peers)
            {
                return .postponed
            }
            if policy.right != .nothing {
                try check(&operation, policy, of: request, entry, &entered, &batch)
            } else if policy.access == .write, context.rights.hidesApps {
                authorizer.guardRenewal(
                    operation, for: authenticate(request, entry), in: batch,
                    encoder: &entered.encoder)
            }
            if case .query(var query) = operation {
                noteRead(query, of: request, entry, at: entered.start, &batch)
                if request.acceptsGzip {
                    entered.acceptsGzip = true
                    query.wait?.options.insert(.isCompressed)
                    operation = .query(query)
                }
            }
            if policy.access == .replication { entered.acceptsGzip = request.acceptsGzip }
            if policy.access == .write {
                operation.attach(Channel(id: request.watchConnection(), source: request.clientBits))
            }
            batch.inputs.append(.requested(RequestID(request.ticket.rawValue), operation))
            return .submitted
        }
    }

    private func lookUp(_ lookup: Lookup, for request: borrowing Request, _ entry: Router.Entry)
        throws(Rejection) -> LookupResult
    {
        try authorizer.lookUp(
            lookup, for: context.rights.isOn ? authenticate(request, entry) : nil,
            Policy(of: entry.route.kind), in: context.queue)
    }

    /// Authorizes the operation, and takes what it needs of the node's budgets.
    private func check(
        _ operation: inout Operation, _ policy: Policy, of request: borrowing Request,
        _ entry: Router.Entry, _ entered: inout PendingRequest, _ batch: inout Batch
    ) throws(Rejection) {
        let (ticket, isChecked) = (request.ticket, authorizer.isChecked(policy.right))
        // A node that takes this one for a Go node fetches everything.
        let isFromNode = policy.right == .node || policy.right == .readAll
        if isFromNode, let rejection = context.cluster.rejection(of: request) {
            context.audit.noteRefusal(
                "another node refused: \(request.remoteAddress): \(rejection.message)",
                .refusedWrites, from: request.source)
            throw rejection
        }
        var caller = isChecked || policy.isAudited ? authenticate(request, entry) : nil
        if policy.isAudited {
            caller?.nameToken(of: request, among: context.rights.principals, at: loop.wallSeconds)
        }
        if isChecked, let caller {
            try authorizer.authorize(
                operation, policy.right, for: caller, in: &batch, encoder: &entered.encoder)
        }
        if policy.access == .replication {
            context.shared.note(request, at: Instant(Int64(clamping: loop.monotonicNanoseconds)))
        }
        if policy.right == .writeApps, caller?.principal != nil, entry.route.warnsOfPassword {
            context.audit.noteTokenInAddress(of: request)
        }
        if case .register(let registration) = operation, !registration.checkHeaders.isEmpty,
            authorizer.peers.isOpen
        {
            context.audit.noteOpenHeaders(of: request)
        }
        if policy.isAudited, let caller { audit.begin(operation, by: caller, for: ticket) }
        if let backlog = policy.backlog {
            batch.places[RequestID(ticket.rawValue)] = try context.backlogs[backlog].enter(
                from: request.source, percentMax: loop.sourcePercentMax)
        }
        if policy.access == .write {
            let author = caller?.identity(using: entry.route.protocolName)
            operation.attribute(
                to: author ?? identity(of: request, entry),
                name: caller?.operatorName ?? (policy.backlog == .orders ? caller?.team : nil))
        }
        guard case .query(let query) = operation, query.wait != nil else { return }
        entered.waitStart = loop.monotonicNanoseconds
        if case .apps(let apps, _) = query.scope, apps.count > 1 {
            loop.setDelegateMemory(apps.count * Node.askedAppBytes, for: ticket)
        }
    }

    private func authenticate(_ request: borrowing Request, _ entry: Router.Entry) -> Caller {
        let isAdmin = request.listener == context.adminListener
        if isAdmin,
            let viewer = context.admin.login?.viewer(of: request, authorizer.peers, on: loop)
        {
            return Caller(viewer: viewer, source: request.source, address: request.remoteAddress)
        }
        var token = entry.route.token?(request)
        if token == nil, entry.route.refusesUnknownToken { token = Token.sent(with: request) }
        return authenticator.caller(
            of: request, token: token,
            isAdmin: isAdmin, peers: authorizer.peers, principals: context.rights.principals,
            at: loop.wallSeconds)
    }

    private func identity(of request: borrowing Request, _ entry: Router.Entry) -> ClientIdentity {
        let name = entry.route.protocolName
        if context.rights.isOn { return authenticate(request, entry).identity(using: name) }
        return ClientIdentity(address: request.remoteAddress, protocolName: name)
    }

    /// Under ACLs the connection stands for the principal, which would take longer to find.
    @inline(__always)
    private func noteRead(
        _ query: Query, of request: borrowing Request, _ entry: Router.Entry, at now: UInt64,
        _ batch: inout Batch
    ) {
        let way = entry.row | (context.rights.isOn ? request.ticket.slot << 16 : 0)
        guard request.listener != context.adminListener,
            let miss = reads.miss(
                query, of: request, way: way, in: batch, at: now)
        else { return }
        reads.report(
            miss, query, by: identity(of: request, entry), source: request.source.bits, in: &batch)
    }

    /// Removes the writes whose clients have hung up since; see `StallWatch`.
    func dropAbandoned(from batch: inout Batch) {
        batch.inputs.removeAll { input in
            guard case .requested(let id, let operation) = input else { return false }
            let ticket = Ticket(rawValue: id.rawValue)
            guard Policy(of: operation).isDroppedAfterStall, loop.hasHungUp(ticket) else {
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
            guard let operation = pending.sequel(of: ticket)?.operation(in: &batch) else {
                continue
            }
            batch.inputs.append(.requested(RequestID(ticket.rawValue), operation))
        }
    }
}
