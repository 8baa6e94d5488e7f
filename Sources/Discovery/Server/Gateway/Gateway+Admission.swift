internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The way of a routed request to the node: it is screened, decoded, authorized and submitted.
extension Gateway {
    enum Admission {
        case submitted, postponed
        case served(Response)
    }

    func admit(
        _ request: borrowing Request, _ entry: Router.Entry, _ parameters: Parameters,
        _ entered: inout PendingRequest, _ batch: inout Batch
    ) throws(Rejection) -> Admission {
        if try requestGuard.holdsBack(request, Policy(of: entry.route.kind), authorizer.peers) {
            return .postponed
        }
        let decoded = try entry.route.decode(request, parameters, &batch)
        var renewals: [Renewal] = []
        let admission = try follow(decoded, of: request, entry, &renewals, &entered, &batch)
        if !renewals.isEmpty, case .submitted = admission {
            for var renewal in renewals {
                restrict(&renewal, of: request, entry, &entered, batch)
                batch.inputs.append(.heard(renewal))
            }
        }
        return admission
    }

    /// Does what the decoder asks for, until it has an operation or a response. Consumes `decoded`,
    /// because a copy would cost each renewal some hundred instructions.
    @inline(__always)
    private func follow(
        _ decoded: consuming Decoded, of request: borrowing Request, _ entry: Router.Entry,
        _ renewals: inout [Renewal], _ entered: inout PendingRequest, _ batch: inout Batch
    ) throws(Rejection) -> Admission {
        while true {
            switch consume decoded {
            case .lookup(let lookup, let then):
                try refuseIfWaiting(request)
                decoded = try then(lookUp(lookup, for: request, entry), &batch)
            case .renewing(let more, let next):
                renewals += more
                decoded = next
            case .logging(let message, let next):
                noteRefusal(message, of: request)
                decoded = next
            case .complaining(let reason, let next):
                context.noteComplaint(reason, of: request.remoteAddress, from: request.source)
                decoded = next
            case .response(let response):
                try refuseIfWaiting(request)
                return .served(response)
            case .unsupported(let message, let response):
                noteRefusal("not supported: \(message)", of: request)
                return .served(response)
            case .operation(let operation, let encoder):
                if let encoder { entered.encoder = encoder }
                return try submit(operation, of: request, entry, &entered, &batch)
            case .writes(let first, let rest, let ending):
                try authorize(rest, of: request, entry, &entered, &batch)
                let operation = first.operation(in: &batch)
                let admission = try submit(operation, of: request, entry, &entered, &batch)
                entered.followUps = FollowUpOperations(
                    writes: rest[...], ending: ending?.outcome,
                    author: identity(of: request, entry),
                    channel: Channel(id: request.watchConnection(), source: request.clientBits))
                return admission
            case .blocking(let watched, let query, let encoder):
                entered.encoder = encoder
                let read = Operation.query(watched.query(hold: .zero, in: &batch))
                let admission = try submit(read, of: request, entry, &entered, &batch)
                entered.followUps = FollowUpOperations(
                    watching: watched, query, isCompressed: request.acceptsGzip)
                // The encoder keeps the parameters. A compiled filter is several times its text.
                let queryBytes = request.withTarget { _, query in query.count }
                if case .submitted = admission, queryBytes > 256 {
                    loop.setDelegateMemory(16 * queryBytes, for: request.ticket)
                }
                return admission
            }
        }
    }

    /// Adds the operation to the batch.
    private func submit(
        _ operation: consuming Operation, of request: borrowing Request, _ entry: Router.Entry,
        _ entered: inout PendingRequest, _ batch: inout Batch
    ) throws(Rejection) -> Admission {
        var operation = consume operation
        let policy = Policy(of: operation)
        // The request was screened by the kind that its route declares. If the decoder has made an
        // operation of another kind, the limits of that kind apply too.
        if operation.kind != entry.route.kind,
            try requestGuard.holdsBack(request, policy, authorizer.peers)
        {
            return .postponed
        }
        if policy.right == .node, !request.wasPostponed,
            authorizer.peers.mayBeNewSeed(authenticate(request, entry))
        {
            context.resolveSeeds()
            loop.postpone(request.ticket)
            return .postponed
        }
        if policy.right != .nothing {
            let caller = try authorize(operation, policy, of: request, entry, &entered, &batch)
            note(&operation, policy, by: caller, of: request, entry)
            try reserve(for: operation, policy, of: request, &entered, &batch)
        } else if context.rights.isEnforced, case .renew(var renewal) = operation {
            restrict(&renewal, of: request, entry, &entered, batch)
            operation = .renew(renewal)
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
            request.markAsWrite()
            if entered.audience != nil { operation.backdate(by: request.keptFor) }
            operation.attach(Channel(id: request.watchConnection(), source: request.clientBits))
        }
        batch.inputs.append(.requested(RequestID(request.ticket.rawValue), operation))
        return .submitted
    }

    /// For a response that needs no operation, which the node would refuse itself.
    private func refuseIfWaiting(_ request: borrowing Request) throws(Rejection) {
        guard context.queue.isWaiting, request.listener != context.adminListener else { return }
        throw Rejection(Node.waiting, refusal: .notReady)
    }

    private func lookUp(_ lookup: Lookup, for request: borrowing Request, _ entry: Router.Entry)
        throws(Rejection) -> LookupResult
    {
        try authorizer.lookUp(
            lookup, for: context.rights.isOn ? authenticate(request, entry) : nil,
            Policy(of: entry.route.kind), in: context.queue)
    }

    // MARK: Authorization

    /// Throws unless the sender may ask for the operation. Returns the sender, if it was found.
    private func authorize(
        _ operation: Operation, _ policy: Policy, of request: borrowing Request,
        _ entry: Router.Entry, _ entered: inout PendingRequest, _ batch: inout Batch
    ) throws(Rejection) -> Caller? {
        // A node that takes this one for a bilibili node fetches everything.
        let isFromNode = policy.right == .node || policy.right == .readAll
        if isFromNode, let rejection = context.cluster.rejection(of: request) {
            context.audit.noteRefusal(
                "another node refused: \(request.remoteAddress): \(rejection.message)",
                .refusedWrites, from: request.source)
            throw rejection
        }
        var caller =
            authorizer.isChecked(policy.right) || policy.isAudited
            ? authenticate(request, entry) : nil
        if policy.isAudited {
            caller?.nameToken(of: request, among: context.rights.principals, at: loop.wallSeconds)
        }
        if let caller {
            try authorizer.authorize(operation, for: caller, in: &batch, encoder: &entered.encoder)
        }
        return caller
    }

    /// For the later writes of a request, so that none is made unless all may be.
    private func authorize(
        _ writes: [Write], of request: borrowing Request, _ entry: Router.Entry,
        _ entered: inout PendingRequest, _ batch: inout Batch
    ) throws(Rejection) {
        let mark = batch.mark
        for write in writes {
            let operation = write.operation(in: &batch)
            _ = try authorize(
                operation, Policy(of: operation), of: request, entry, &entered, &batch)
        }
        batch.rewind(to: mark)
    }

    /// Only the registry knows whether a heartbeat comes from the address of its registration.
    private func restrict(
        _ renewal: inout Renewal, of request: borrowing Request, _ entry: Router.Entry,
        _ entered: inout PendingRequest, _ batch: borrowing Batch
    ) {
        guard context.rights.isEnforced else { return }
        let key = batch.bytes.span.extracting(renewal.key.range)
        guard let principal = principal(ofHeartbeat: request, entry), !principal.mayWrite(key)
        else {
            return
        }
        renewal.unauthorizedSource = request.clientBits
        if !principal.mayRead(key) { entered.encoder = Authorizer.hidingInstance(entered.encoder) }
    }

    // MARK: Records and budgets

    /// Records an authorized operation where it belongs, and names its author.
    private func note(
        _ operation: inout Operation, _ policy: Policy, by caller: Caller?,
        of request: borrowing Request, _ entry: Router.Entry
    ) {
        if policy.access == .replication {
            authorizer.peers.noteToken(of: request)
            context.shared.note(request, at: Instant(Int64(clamping: loop.monotonicNanoseconds)))
        }
        guard policy.access == .write else { return }
        if policy.right == .writeApps, caller?.principal != nil, entry.route.warnsOfPassword {
            context.audit.noteTokenInAddress(of: request)
        }
        if policy.isAudited, let caller { audit.begin(operation, by: caller, for: request.ticket) }
        let author = caller?.identity(using: entry.route.protocolName)
        operation.attribute(
            to: author ?? identity(of: request, entry),
            name: caller?.operatorName ?? (policy.room == .rules ? caller?.team : nil))
    }

    /// Takes a place in the operation's waiting room, and the memory of a wait.
    private func reserve(
        for operation: Operation, _ policy: Policy, of request: borrowing Request,
        _ entered: inout PendingRequest, _ batch: inout Batch
    ) throws(Rejection) {
        if let room = policy.room {
            batch.places[RequestID(request.ticket.rawValue)] = try context.waitingRooms[room].enter(
                from: request.source, percentMax: loop.sourcePercentMax)
        }
        guard case .query(let query) = operation, query.wait != nil else { return }
        entered.waitStart = loop.monotonicNanoseconds
        if case .apps(let apps, _) = query.scope, apps.count > 1 {
            loop.setDelegateMemory(apps.count * Node.askedAppBytes, for: request.ticket)
        }
    }

    private func noteRefusal(_ message: String, of request: borrowing Request) {
        context.audit.noteRefusal(
            "\(message) (from \(request.remoteAddress))", .refusedWrites, from: request.source)
    }

    // MARK: Callers

    private func authenticate(_ request: borrowing Request, _ entry: Router.Entry) -> Caller {
        let isAdmin = request.listener == context.adminListener
        if isAdmin,
            let viewer = context.admin.login.viewer(of: request, authorizer.peers, on: loop)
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

    /// `Caller.restricted`. Most heartbeats have no token or repeat their connection's token, and a
    /// whole `Caller` would take a twentieth of their time.
    private func principal(ofHeartbeat request: borrowing Request, _ entry: Router.Entry)
        -> Principals.Principal?
    {
        var found: Principals.Principal?
        if entry.route.token == nil, !authorizer.peers.admitsAddresses {
            let (principals, now) = (context.rights.principals, loop.wallSeconds)
            found = authenticator.remembered(for: request, among: principals, at: now)
            if found == nil, Token.credential(of: request) == nil {
                found = principals?.withoutToken(at: now)
            }
        }
        return found ?? authenticate(request, entry).restricted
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
            miss, query, by: identity(of: request, entry), source: request.source.bits,
            needsShape: entry.route.native == .polls && request.isOfBlademaster, in: &batch)
    }
}
