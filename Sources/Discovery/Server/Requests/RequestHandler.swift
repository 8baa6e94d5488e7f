internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryShared
internal import DiscoveryWire
internal import Logging

/// Reads the requests of a loop into a turn, runs the turn on the node's queue, and writes the
/// replies. One per loop, on its thread.
final class RequestHandler: LoopDelegate {
    unowned let loop: EventLoop
    let context: HandlerContext
    private let counts: RequestCounts
    /// Only the first loop has one, which makes the calls of all loops.
    let caller: PeerCaller?
    private var reader: RequestReader
    var turn: Turn
    /// The last request in each slot of the tickets.
    private var asked: [Asked] = []
    var peers: PeerGuard
    var callers = KnownCallers()
    let pendingAudit: PendingAudit
    /// When the node has to be run again, monotonic. At first at once, because the node has not
    /// said yet when.
    private var deadline = Int64.min

    private struct Asked {
        var route: Route?
        /// When the turn began that the request came in, monotonic.
        var start: UInt64
        /// The shape of `instances` that the request names; nil: none.
        var shape: InstancesShape?
    }

    /// The loop that makes the calls to other nodes.
    static let callingLoop = 0

    init(loop: EventLoop, context: HandlerContext) {
        self.loop = loop
        self.context = context
        peers = context.peers
        pendingAudit = PendingAudit(context.audit)
        counts = context.counts[loop.index]
        caller = loop.index == RequestHandler.callingLoop ? context.makeCaller(loop) : nil
        reader = RequestReader(settings: context.wire)
        turn = Turn(loop: loop.index, loopCount: context.loops.count)
    }

    // MARK: LoopDelegate

    func received(_ request: borrowing Request) {
        let isAdmin = request.listener == context.adminListener
        let action = isAdmin ? context.admin.action(request) : nil
        if isAdmin, action == nil {
            context.admin.answer(request, on: loop)
            return
        }
        let ticket = request.ticket
        let route = action ?? request.withTarget { path, _ in Route.find(path: path) }
        Self.put(Asked(route: route, start: loop.monotonicNanoseconds), at: ticket.slot, in: &asked)
        guard let route else {
            reply(ticket, .unknownRoute, .shared(RequestHandler.unknownRoute))
            return
        }
        guard request.method == (route.isPost ? .post : .get) else {
            reply(
                ticket, route.isPost ? .wantsPost : .wantsGet, .shared(RequestHandler.wrongMethod))
            return
        }
        do throws(Rejection) {
            if !isAdmin, try isPostponed(request, route) { return }
            try read(request, route)
        } catch {
            refuse(ticket, error)
        }
    }

    /// Whether the client asks too much, and has to wait for a second. Refusing it would cost more:
    /// clients then change the node, and fetch everything anew. Throws only if many requests of the
    /// client wait already.
    private func isPostponed(_ request: borrowing Request, _ route: Route) throws(Rejection) -> Bool
    {
        if request.wasPostponed || ClientRates.isFree(route) { return false }
        let now = Int64(clamping: loop.monotonicNanoseconds)
        let verdict = context.rates[loop.index].judge(request.source, at: now)
        if verdict == .serve || isKnownNode(request) { return false }
        if verdict == .refuse { throw ClientRates.rejection }
        loop.postpone(request.ticket)
        return true
    }

    func clientLeft(_ ticket: Ticket) {
        pendingAudit.end(ticket, .unknown)
        turn.batch.inputs.append(.clientLeft(RequestID(ticket.rawValue)))
    }

    func hostHungUp(_ called: CallAddress) {
        let address = Endpoint(host: called.host, port: called.port)
        turn.batch.inputs.append(.peerHungUp(address.description))
    }

    /// Takes the settings that can change while the node runs.
    func take(_ configuration: Configuration) {
        peers = PeerGuard(configuration.admission)
        var wire = context.wire
        wire.pollHold = configuration.wire.pollHold
        wire.limits.appsMax = configuration.wire.limits.appsMax
        reader = RequestReader(settings: wire)
        // The first loop also changes what all loops share.
        guard let caller else { return }
        caller.setToken(peers.ownToken)
        context.admin.dashboard.allowActions(configuration.hasDashboardActions)
        turn.batch.inputs.append(.reconfigured(configuration.node))
    }

    func turnEnded(_ loop: EventLoop) {
        let now = Moment(
            wall: Int64(clamping: loop.wallNanoseconds),
            monotonic: Int64(clamping: loop.monotonicNanoseconds))
        if deadline <= now.monotonic { turn.batch.inputs.append(.ticked) }
        if let caller { turn.batch.inputs += caller.takeReplies() }
        if context.stalls.isBehindStall(at: now.monotonic) { dropGivenUp() }
        if turn.batch.inputs.isEmpty, turn.replies.isEmpty { return }
        if !turn.batch.inputs.isEmpty {
            let due = context.queue.run(&turn, at: now)
            deadline = min(due ?? .max, StallWatch.nextBeat(after: now.monotonic))
            context.stalls.ran(at: now.monotonic, next: deadline)
            loop.setDeadline(monotonicNanoseconds: UInt64(clamping: deadline))
        }
        write(turn.replies, bytes: turn.bytes)
        context.post(turn)
        if !turn.calls.isEmpty { start(turn.calls) }
        count(turn.replies)
        turn.removeAll()
    }

    /// Removes writes whose clients have hung up since. See `StallWatch`.
    private func dropGivenUp() {
        turn.batch.inputs.removeAll { input in
            switch input {
            case .registered(let id, _), .renewed(let id, _), .cancelled(let id, _),
                .set(let id, _), .drained(let id, _):
                abandons(Ticket(rawValue: id.rawValue))
            // The records of an exchange have versions, so a late one changes nothing.
            case .exchanged, .fetched, .fetchedMany, .fetchedAll, .polled, .balanced,
                .askedForNodes, .askedForDrains, .askedWhy, .clientLeft, .ticked, .peerReplied,
                .peerHungUp, .scheduled, .reconfigured, .restored, .saved, .started, .announced,
                .stopping:
                false
            }
        }
    }

    private func abandons(_ ticket: Ticket) -> Bool {
        guard loop.hasHungUp(ticket) else { return false }
        pendingAudit.end(ticket, .abandoned)
        return true
    }

    // MARK: Requests

    private func read(_ request: borrowing Request, _ route: Route) throws(Rejection) {
        if route.isPost { try refusePages(request) }
        let id = RequestID(request.ticket.rawValue)
        let byteCount = turn.batch.bytes.count
        let shape = try request.withTarget { _, query throws(Rejection) in
            try request.withBody { body throws(Rejection) in
                // The reader needs only one of the two headers, and ignores the other.
                let name: StaticString = route.isPost ? "Content-Type" : "x1-bmspy-timeout"
                return try request.withHeader(name) { header throws(Rejection) in
                    try reader.read(
                        route: route, id: id, query: query, body: body, contentType: header,
                        holdHeader: header, into: &turn.batch)
                }
            }
        }
        // A client's renewal needs no right and never waits.
        if route == .renew, reader.isFromClient { return }
        let needsRight =
            route.isPost ? !peers.isOpen || context.rights.isOn : context.rights.hidesApps
        let isDrain = route == .drain || route == .undrain
        if needsRight || isDrain { try admit(request, since: byteCount) }
        if let room = context.backlogs.room(for: turn.batch.inputs.last) {
            do throws(Rejection) {
                turn.batch.places[id] = try room.enter(
                    from: request.source, percentMax: loop.sourcePercentMax)
            } catch {
                turn.batch.inputs.removeLast()
                throw error
            }
        }
        if route == .register || route == .cancel || route == .set || isDrain {
            noteAuthor(request)
        }
        if case .polled(let id, let poll)? = turn.batch.inputs.last {
            hideNodeAddresses(request, of: poll)
            if poll.count > 1 {
                loop.setDelegateMemory(
                    poll.count * Node.askedAppBytes, for: Ticket(rawValue: id.rawValue))
            }
        }
        if shape != context.wire.shape, route == .fetch || route == .fetchs || route == .targets {
            turn.shapes[id] = shape
            asked[request.ticket.slot].shape = shape
        }
    }

    func refuse(_ ticket: Ticket, _ rejection: Rejection) {
        guard let source = loop.source(of: ticket) else { return }
        if rejection.refusal == .overloaded { LoopLog.limitReached(rejection.message, by: source) }
        let start = turn.bytes.count
        AnswerWriter.append(rejection.answer, to: &turn.bytes)
        reply(ticket, ReplyCode(rejection.answer), .bytes(start..<turn.bytes.count))
    }

    private func reply(_ ticket: Ticket, _ code: ReplyCode, _ body: Turn.Body) {
        turn.replies.append(Turn.Reply(ticket: ticket, code: code, body: body))
    }

    private static func put(_ request: Asked, at slot: Int, in asked: inout [Asked]) {
        while asked.count <= slot { asked.append(request) }
        asked[slot] = request
    }

    // MARK: Other nodes

    /// Makes the calls, or hands them to the loop that does.
    func start(_ calls: [PeerCall]) {
        guard let caller else {
            return context.loops[RequestHandler.callingLoop].tell { $0.start(calls) }
        }
        for call in calls { caller.start(call) }
        // Some calls are answered without a request. The next turn takes these answers.
        if caller.hasReplies { loop.handle.wake() }
    }

    /// Runs the node in this turn, to learn when it is due next.
    func runNode() { deadline = .min }

    // MARK: Replies

    /// Writes and counts replies that another thread has made, unless their clients have gone.
    func write(foreign replies: [Turn.Reply]) {
        let replies = replies.filter { loop.source(of: $0.ticket) != nil }
        write(replies, bytes: [])
        count(replies)
    }

    private func write(_ replies: [Turn.Reply], bytes: [UInt8]) {
        let loop = loop
        if !pendingAudit.isEmpty {
            for reply in replies { pendingAudit.end(reply.ticket, .responded(reply.code)) }
        }
        for reply in replies {
            var head = context.heads[reply.code]
            if reply.code != .ok, asked[reply.ticket.slot].route == .targets {
                head = ReplyHeads.forPrometheus(reply.code) ?? head
            }
            switch reply.body {
            case .bytes(let range): loop.reply(reply.ticket, head, bytes.span.extracting(range))
            case .shared(let body): loop.reply(reply.ticket, head, body)
            }
        }
    }

    /// Hands the answer to a request of this loop to `LargeAnswers`. The node copies a large
    /// registry in several turns. By then, only this loop still knows which shape was asked for.
    func write(_ answer: LargeAnswer) {
        guard let source = loop.source(of: answer.ticket) else { return }
        var answer = answer
        answer.shape = asked[answer.ticket.slot].shape ?? answer.shape
        do throws(Rejection) {
            try context.large.send(answer, to: source, percentMax: loop.sourcePercentMax)
        } catch {
            refuse(answer.ticket, error)
        }
    }

    /// Counts replies that were just written. A request's time runs from the start of the turn
    /// that admits it until now. Only polls that outlast their turn are not timed.
    private func count(_ replies: [Turn.Reply]) {
        let (now, turnStart) = (Clocks.monotonic, loop.monotonicNanoseconds)
        counts.record { table in
            for reply in replies {
                let asked = asked[reply.ticket.slot]
                table.count(asked.route, reply.code)
                if asked.start != turnStart, asked.route == .poll || asked.route == .polls {
                    continue
                }
                table.time(asked.route, nanoseconds: Int64(clamping: now &- asked.start))
            }
        }
    }

    private static let unknownRoute = SharedBody(Array("404 page not found".utf8))
    private static let wrongMethod = SharedBody(Array("Method Not Allowed".utf8))
}

extension LoopHandle {
    /// Lets the loop run the action with its request handler. Callable from any thread.
    func tell(_ action: @escaping @Sendable (RequestHandler) -> Void) {
        perform(with: RequestHandler.self, action)
    }
}
