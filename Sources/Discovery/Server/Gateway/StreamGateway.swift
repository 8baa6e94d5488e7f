internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The gateway's entry and exit for gRPC streams. One for each loop, on its thread.
///
/// Each subscription is a wait that renews itself, and is authorized each time. A refused one is
/// tried again, and its client keeps what it has. The stream ends when all are refused, or one has
/// met a limit for a whole hold, so that the client shows the reason or asks another node.
final class StreamGateway {
    private typealias Entry = (route: StreamRoute, row: Int)

    /// Queries that begin in one turn, and waits of ended streams that are given up in it.
    private static let queriesPerTurn = 512
    private static let endsPerTurn = 4_096
    /// So many outcomes in a turn are a wake-up of many, which goes before their next queries.
    private static let wakeUpCountMin = 128
    /// The work of a name in a changed list; see `HTTPLimits.turnWorkMax`.
    private static let subscriptionWork = 256
    private static let pauseNanoseconds: UInt64 = 1_000_000_000

    private unowned let loop: EventLoop
    private let context: GatewayContext
    var authorizer: Authorizer
    private var responder: Responder
    private let lists: WaitingLists
    private var hold: TimeSpan
    private var reads = RecentReads()
    /// By the position of the listener.
    private var routes: [[Entry]] = []
    /// The waits whose next query is due, and those for which it is after a pause.
    private var line = FairQueue<StreamWait>()
    private var paused: [StreamWait] = []
    /// By the number of their ticket.
    private var active: [UInt32: StreamWait] = [:]
    private var lastNumber: UInt32 = 0
    /// The waits that a change has ended since the last `resume`.
    private var wokenCount = 0
    /// What the node is still to forget.
    private var abandoned: [Ticket] = []
    private var leaving: [StreamClient] = []
    /// The clients that may have a `refusal` since this turn.
    private var maybeRefused: [StreamClient] = []
    private var responses: [RequestCounts.Sample] = []

    init(loop: EventLoop, context: GatewayContext, lists: WaitingLists) {
        self.lists = lists
        (self.loop, self.context, hold) = (loop, context, context.protocolContext.wire.pollHold)
        authorizer = Authorizer(peers: context.peers, rights: context.rights, audit: context.audit)
        responder = Responder(memory: context.memory)
        route(context.protocols)
    }

    /// Open streams go on, even if their protocol is turned off.
    func reconfigure(_ configuration: Configuration) {
        hold = configuration.wire.pollHold
        route(configuration.protocols)
    }

    private func route(_ protocols: Protocols) {
        routes = protocols.streamRoutes(for: context.audiences, in: context.protocolContext)
            .map { $0.map { ($0, context.counts[loop.index].row($0.name)) } }
    }

    // MARK: Entry

    func serves(_ listener: Int) -> Bool { !routes[listener].isEmpty }

    func turnsAway(_ source: SourceAddress) -> Bool {
        context.dismissedClients.take(source, at: Clocks.now.monotonic)
    }

    func open(_ stream: GRPCStream, _ head: GRPCHead) {
        guard
            let (route, row) = routes[stream.listener].first(where: { $0.route.path == head.path })
        else {
            return stream.finish(
                GRPCStatus(.unimplemented, "there is no method \(Message.shown(head.path))"))
        }
        stream.handler = StreamClient(stream, head, route, row: row, in: self)
    }

    func receive(_ message: Span<UInt8>, from client: StreamClient) {
        do throws(Rejection) {
            let request = try client.exchange.decode(message)
            client.introduce(by: request)
            client.stream.charge(
                work: (request.nameCount + request.ended.count) * Self.subscriptionWork)
            if let complaint = request.complaint {
                context.noteComplaint(
                    complaint, of: client.stream.remoteAddress, from: client.stream.source)
            }
            if let (env, zone) = request.place,
                let cause = context.queue.look({ $0.unknownName(env: env, zones: [zone]) })
            {
                context.audit.noteRefusal(
                    "the xDS client at \(client.stream.remoteAddress) may have a wrong name in its "
                        + "bootstrap file: \(Message.shown(cause))", .complaints,
                    from: client.stream.source)
            }
            for name in request.ended { end(name, of: client) }
            if !request.ended.isEmpty { maybeRefused.append(client) }
            if !request.begun.isEmpty { try begin(request, of: client) }
            if request.hasMessage { client.stream.resume() }
        } catch {
            finish(client, with: error)
        }
    }

    /// A message that subscribes counts as one request of its address. Acknowledgements and renewed
    /// waits are the node's doing, and are free.
    private func begin(_ request: StreamRequest, of client: StreamClient) throws(Rejection) {
        if loop.memory.isReserveExhausted {
            throw Rejection("this node has no memory left: ask another node", refusal: .overloaded)
        }
        let verdict = context.rates[loop.index].judge(
            client.stream.source, at: Int64(clamping: loop.monotonicNanoseconds))
        if verdict == .refuse { throw RateLimiter.rejection }
        for subscription in request.begun {
            end(subscription.name, of: client)
            let wait = client.add(subscription, isKnownShared: request.isKnownShared)
            if wait.needsCatchUp { wait.pausesLeft = pauses(in: min(hold, StreamWait.catchUpTime)) }
            if verdict == .serve, wait.pausesLeft == 0 { enqueue(wait) } else { pause(wait) }
        }
    }

    private func end(_ name: Subscription.Name, of client: StreamClient) {
        guard let number = client.remove(name)?.number else { return }
        active[number] = nil
        abandoned.append(Ticket(loop: loop.index, wait: number))
    }

    /// Called when a stream has ended, perhaps after the delegate's part of the turn.
    func forget(_ client: StreamClient) {
        if client.waits.isEmpty { return }
        if leaving.isEmpty { loop.handle.wake() }
        leaving.append(client)
    }

    private func enqueue(_ wait: StreamWait) {
        if let source = wait.client?.stream.source { line.add(wait, from: source, byteCount: 1) }
    }

    private func pauses(in time: TimeSpan) -> Int32 {
        max(1, Int32(clamping: time.nanoseconds / Int64(Self.pauseNanoseconds)))
    }

    private func pause(_ wait: StreamWait) {
        paused.append(wait)
        if paused.count > 1 { return }
        loop.at(loop.monotonicNanoseconds + Self.pauseNanoseconds) { [weak self] in
            guard let self else { return }
            for wait in exchange(&paused, with: []) where wait.client != nil {
                wait.pausesLeft = max(0, wait.pausesLeft - 1)
                if wait.pausesLeft > 0 { pause(wait) } else { enqueue(wait) }
            }
        }
    }

    // MARK: The node

    /// Called in each turn, before the node runs.
    func resume(into batch: inout Batch) {
        var room = Self.endsPerTurn
        while room > 0, let client = leaving.popLast() {
            room -= client.waits.count
            for (name, _) in client.waits.entries { end(name, of: client) }
        }
        if !abandoned.isEmpty {
            batch.inputs += abandoned.map { .clientLeft(RequestID($0.rawValue)) }
            abandoned = []
        }
        // Without new queries the wake-ups run out, so none waits for long.
        room = exchange(&wokenCount, with: 0) < Self.wakeUpCountMin ? Self.queriesPerTurn : 0
        while room > 0, let wait = line.next() {
            guard let client = wait.client, !client.isOver else { continue }
            room -= 1
            let mark = batch.mark
            do throws(Rejection) {
                try ask(wait, for: client, &batch)
            } catch {
                batch.rewind(to: mark)
                refuse(wait, error)
            }
        }
    }

    private func ask(_ wait: StreamWait, for client: StreamClient, _ batch: inout Batch)
        throws(Rejection)
    {
        var (watched, encoder) = try wait.target.get()
        let query = wait.query(of: watched, hold: hold, consumer: client.consumer, in: &batch)
        let operation = Operation.query(query)
        try authorizer.authorize(operation, for: caller(of: client), in: &batch, encoder: &encoder)
        // A client that follows the catalog subscribes to every app, whichever it calls.
        if wait.isOfCatalog { client.followsCatalog = true }
        if wait.isOfCatalog || !client.followsCatalog { noteRead(query, of: client, &batch) }
        repeat { lastNumber &+= 1 } while active[lastNumber] != nil
        (wait.number, wait.encoder, active[lastNumber]) = (lastNumber, encoder, wait)
        client.note(nil, of: wait)
        let ticket = Ticket(loop: loop.index, wait: lastNumber)
        batch.inputs.append(.requested(RequestID(ticket.rawValue), operation))
    }

    private func caller(of client: StreamClient) -> Caller {
        client.caller(
            authorizer.peers, context.rights.principals,
            at: loop.wallSeconds)
    }

    private func noteRead(_ query: Query, of client: StreamClient, _ batch: inout Batch) {
        guard
            let miss = reads.miss(query, of: client.hash, in: batch, at: loop.monotonicNanoseconds)
        else { return }
        var query = query
        query.weightUse = .followed
        reads.report(
            miss, query, by: caller(of: client).identity(using: client.protocolName),
            source: client.stream.source.bits, in: &batch)
    }

    // MARK: Exit

    func deliver(_ outcome: Outcome, toWait number: UInt32) {
        guard let wait = take(number), let client = wait.client, let encoder = wait.encoder else {
            return
        }
        if case .refused(let refusal, let message) = outcome {
            return refuse(wait, Rejection(message, refusal: refusal))
        }
        guard wait.isNews(outcome) else {
            wait.noteNoNews()
            return enqueue(wait)
        }
        switch responder.respond(to: outcome, with: encoder) {
        case .shared(let response) where loop.sendsAtOnce(response.body):
            deliver(response, to: wait, in: outcome.flow(of: response.body))
        case .shared(let response):
            (wait.number, active[number]) = (number, wait)
            let encoded = EncodedResponse(
                response, to: outcome, with: encoder, gzip: false,
                for: Ticket(loop: loop.index, wait: number))
            deliver(encoded, toWait: number)
        case .inBuffer(let head):
            let buffer = responder.buffer
            let body = SharedBody(buffer.span.copied, in: loop.memory)
            deliver(Response(head, body), to: wait, in: outcome.flow(of: body))
        case .outOfMemory: refuse(wait, Rejection(MemoryShortage.message, refusal: .overloaded))
        case .tooLargeForTurn:
            do throws(Rejection) {
                try context.large.add(
                    outcome, with: encoder, for: Ticket(loop: loop.index, wait: number),
                    from: client.stream.source, percentMax: loop.sourcePercentMax)
                (wait.number, active[number]) = (number, wait)
            } catch {
                refuse(wait, error)
            }
        }
    }

    /// Gives the response to its stream when the loop has room.
    func deliver(_ encoded: EncodedResponse, toWait number: UInt32) {
        lists.add(encoded, on: loop) { [self, flow = encoded.flow] response in
            if let wait = take(number) { deliver(response, to: wait, in: flow) }
        }
    }

    private func take(_ number: UInt32) -> StreamWait? {
        let wait = active.removeValue(forKey: number)
        wait?.number = nil
        return wait?.client?.isOver == false ? wait : nil
    }

    private func deliver(_ response: Response, to wait: StreamWait, in flow: Flow?) {
        guard let client = wait.client else { return }
        wokenCount += 1
        if response.head.version?.isPartial == true {
            LoopLog.limitReached(
                "too many apps for one stream: some are left out", by: client.stream.source)
        }
        wait.noteDelivered(response.head.version)
        if client.exchange.take(response, for: wait.name) { client.stream.resume(in: flow) }
        enqueue(wait)
    }

    private func refuse(_ wait: StreamWait, _ rejection: Rejection) {
        guard let client = wait.client else { return }
        client.note(rejection, of: wait)
        maybeRefused.append(client)
        if rejection.refusal == .forbidden { wait.pausesLeft = pauses(in: hold) }
        if rejection.refusal == .overloaded { wait.overloadCount += 1 }
        if wait.overloadCount > pauses(in: hold)
            || wait.isEssential && rejection.refusal == .notReady
        {
            return finish(client, with: rejection)
        }
        if rejection.refusal != .invalid { return pause(wait) }
        context.audit.noteRefusal(
            "a subscription refused: \(rejection.message) (from \(client.stream.remoteAddress))",
            .refusedReads, from: client.stream.source)
    }

    private func finish(_ client: StreamClient, with rejection: Rejection) {
        if client.isOver { return }
        let code: GRPCStatus.Code =
            switch rejection.refusal {
            case .invalid: .invalidArgument
            case .forbidden: .permissionDenied
            case .overloaded: .resourceExhausted
            case .notReady, .stopping: .unavailable
            }
        if code == .resourceExhausted {
            LoopLog.limitReached(rejection.message, by: client.stream.source)
        }
        count(.outcome(-rejection.outcome.httpStatus), for: client)
        client.ended()
        client.stream.finish(GRPCStatus(code, rejection.message))
        // A client opens its next stream on the same connection for as long as that lasts.
        if [.unavailable, .resourceExhausted].contains(code) {
            client.stream.endConnection(rejection.message)
            context.dismissedClients.note(client.stream.source, at: Clocks.now.monotonic)
        }
    }

    /// Responses leave after the delegate's part of a turn, so they are recorded in the next one.
    func count(_ code: ResponseCode, for client: StreamClient) {
        responses.append(.init(row: client.row, code: code, start: nil))
    }

    @inline(__always)
    var isQuiet: Bool {
        line.isEmpty && leaving.isEmpty && abandoned.isEmpty && maybeRefused.isEmpty
            && responses.isEmpty
    }

    func turnEnded() {
        for client in exchange(&maybeRefused, with: []) {
            if let refusal = client.refusal { finish(client, with: refusal) }
        }
        responder.turnEnded()
        context.counts[loop.index].record(responses, endingAt: loop.monotonicNanoseconds)
        responses.removeAll(keepingCapacity: true)
        if !line.isEmpty || !leaving.isEmpty { loop.handle.wake() }
    }
}
