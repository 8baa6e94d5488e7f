internal import Glibc

/// One connection from a client: its socket, and how far the present request and reply have got.
/// Loop thread only. Owned by `EventLoop.connections` until it is closed.
@safe final class Connection: Socket {
    let listener: Listener
    let source: SourceAddress
    let clientBits: (high: UInt64, low: UInt64)
    /// Nil unless the client is one of them.
    let proxies: TrustedProxies?
    /// Nil with the direct engine.
    private(set) var evhttp: EvhttpConnection?
    /// 0 unless the delegate is to be told when the connection ends.
    private var watchID: UInt32 = 0
    private(set) var state = State.reading
    private var output = Output.reply
    private(set) var replyOptions = ReplyOptions()
    /// The number of the latest ticket. A new connection draws one too, so that it has an `age`.
    private(set) var number: UInt32
    /// From `accept`, because the kernel forgets the address when the client resets the connection.
    private let client: SocketAddress
    private(set) lazy var remoteAddress = client.host

    private(set) var partial: PartialRequest?
    private(set) var streams: StreamServer?
    /// Bytes that came after the request that is being answered. The frame guard has not seen them.
    private(set) var ahead: [UInt8] = []
    /// Memory that the delegate keeps for the request; see `EventLoop.setDelegateMemory`.
    var delegateCount = 0
    /// Bytes that this connection alone keeps in memory.
    private(set) var ownCount = 0
    private var drainedCount: Int32 = 0
    private var isInBatch = false
    /// See `Request.markAsWrite`.
    var isWrite = false
    /// Whether the client has closed or reset the connection, or only its sending side.
    var isEndedByClient = false
    /// When the last reply was sent, on the steady clock.
    private(set) var lastReply: UInt64 = 0

    init(
        _ loop: EventLoop, by listener: Listener, from client: SocketAddress,
        _ evhttp: EvhttpConnection?
    ) {
        (self.listener, self.client, self.evhttp) = (listener, client, evhttp)
        (source, clientBits) = (client.source, client.bits)
        proxies = loop.proxies.flatMap { $0.contains(client) ? $0 : nil }
        number = loop.nextNumber()
        super.init(loop)
    }

    var ticket: Ticket { Ticket(loop: loop.index, descriptor: descriptor, number: number) }

    var isReserved: Bool { listener.isReserved }

    /// Whether a request waits for its reply.
    var isAsked: Bool { state == .answering || state == .parked }

    /// Whether a whole request waits to be given to the delegate.
    var isWaiting: Bool { state == .queued || state == .postponed }

    var isInBody: Bool { partial?.frames.isInBody ?? false }

    var partialCount: Int { partial?.bytes.count ?? 0 }

    /// Begins to serve a socket that was just accepted.
    func start(on descriptor: Int32) {
        open(descriptor, wakingWhen: .readable)
        startRequestTimeout()
        guard let certificate = listener.certificate else { return }
        tls = TLSSession(certificate, on: descriptor)
        if isEncrypted { countOwn() } else { close() }
    }

    // MARK: Reading

    override var joinsReadBatch: Bool {
        state == .reading && partial == nil && !isInBatch && !isEncrypted && ahead.isEmpty
            && !loop.isTurnFull
    }

    override func ready() {
        switch state {
        case .reading where joinsReadBatch: read(mayBatch: loop.hasRequests)
        case .writing: writeOrQueue()
        case .multiplexed: streams?.ready()
        case .reading where tls?.isShakingHands == true: awaitHandshakeStep()
        case .reading where !ahead.isEmpty:
            let bytes = ahead
            ahead = []
            readRequest(bytes.span)
        case .reading where loop.isTurnFull: readInFullTurn()
        case .reading, .queued, .postponed, .parked, .lingering: read()
        // The socket stays ready. In the next turn the request is parked, or answered.
        case .answering, .closed: break
        }
    }

    func read(bytesMax: Int = .max, mayBatch: Bool = false) {
        switch receive(bytesMax: bytesMax) {
        case .nothing: break
        case .end(let isOrderly): inputEnded(isOrderly: isOrderly)
        case .bytes(let count):
            loop.turnWork += count
            let inbox = unsafe loop.inbox
            let bytes = unsafe inbox.span.extracting(..<count)
            isInBatch = mayBatch
            if !mayBatch || !loop.batch(bytes, of: self) { take(bytes) }
        }
    }

    /// Takes bytes that have been read.
    func take(_ bytes: Span<UInt8>) {
        isInBatch = false
        switch state {
        case .reading: readRequest(bytes)
        case .queued, .postponed, .parked: keepAhead(bytes)
        case .multiplexed: streams?.take(bytes)
        default: drop(bytes.count)
        }
    }

    /// Looks for the end of the request.
    private func readRequest(_ bytes: Span<UInt8>) {
        let wasInBody = partial?.frames.isInBody
        do throws(Violation) {
            if let partial { try partial.add(bytes) } else { try readNewRequest(bytes) }
        } catch {
            return multiplex(partial?.bytes ?? Array(copying: bytes), orRefuse: error)
        }
        guard let partial else { return }
        defer { countOwn() }
        if state == .postponed { return }
        guard partial.isWhole else {
            return awaitMore(of: partial, isNew: isInBody != wasInBody)
        }
        let surplus = partial.takeSurplus()
        keepAhead(surplus.span)
        state = .queued
        parseOrQueue()
    }

    /// Looks for HTTP/2 only in what HTTP/1 refuses, so that it costs no request anything.
    private func multiplex(_ bytes: [UInt8], orRefuse violation: Violation) {
        guard lastReply == 0, bytes.starts(with: StreamServer.greeting),
            loop.delegate?.servesStreams(on: listener.position) == true
        else { return refuse(violation) }
        if loop.delegate?.turnsAway(source) == true { return close() }
        (state, partial) = (.multiplexed, nil)
        streams = StreamServer(self)
        streams?.take(bytes.span)
    }

    /// Parses the whole request in `partial`. A costly one may wait in line first.
    func parseOrQueue() {
        guard let partial else { return }
        if loop.admits(partial.bytes.count, partial.frames) {
            parseQueued()
        } else {
            replyOptions = partial.frames.head.replyOptions
            timeLimit = .none
            loop.enqueue(self, with: partial)
        }
    }

    /// Parses a small request that has come at once, as nearly all do. Keeps any other as
    /// `partial`.
    private func readNewRequest(_ bytes: Span<UInt8>) throws(Violation) {
        // Empty lines before a request are ignored (RFC 9112, 2.2), up to a limit.
        let blanks = bytes.lineEndCount
        if blanks > 0 {
            drop(blanks)
            if blanks < bytes.count, state != .closed {
                try readNewRequest(bytes.extracting(blanks...))
            }
            return
        }
        drainedCount = 0
        var frames = FrameGuard(
            .request, headBytesMax: loop.limits.headBytesMax,
            bodyBytesMax: loop.limits.bodyBytesMax)
        var end = 0
        try frames.scan(bytes, &end)
        if frames.part == .end, loop.admits(end, frames) {
            if end < bytes.count { keepAhead(bytes.extracting(end...)) }
            parse(bytes.extracting(..<end), frames)
        } else {
            partial = PartialRequest(bytes, frames, scannedCount: end)
        }
    }

    /// Parses the request in `partial` now. Returns its weight: 0 if its client has gone.
    @discardableResult
    func parseQueued() -> Int {
        guard isWaiting, let request = partial.take() else { return 0 }
        parse(request.bytes.span, request.frames)
        countOwn()
        return request.weight
    }

    private func parse(_ request: Span<UInt8>, _ frames: FrameGuard) {
        replyOptions = frames.head.replyOptions
        deliver(request, frames.head)
        if state == .postponed {
            partial = PartialRequest(request, frames, scannedCount: request.count)
        }
    }

    /// `isNew`: these bytes began the head or the body, so its time limit starts.
    private func awaitMore(of request: PartialRequest, isNew: Bool) {
        if isNew { startRequestTimeout() }
        if isInBody, request.frames.head.expectsContinue, request.frames.head.isHTTP11 {
            request.frames.head.expectsContinue = false
            write(Self.continuation, as: .continuation)
        }
    }

    private static let continuation = Array("HTTP/1.1 100 Continue\r\n\r\n".utf8)

    /// Keeps what a client sends before it has its reply. Over `pipelinedBytesMax`, reading stops.
    private func keepAhead(_ bytes: Span<UInt8>) {
        ahead.append(bytes)
        countOwn()
        if ahead.count > loop.limits.pipelinedBytesMax { wake(when: []) }
    }

    private func drop(_ count: Int) {
        drainedCount += Int32(count)
        if drainedCount > loop.limits.lingerBytesMax { close() }
    }

    /// Updates `ownCount`. Called where the memory may have grown, and at the end, but not for a
    /// request that is answered at once.
    func countOwn() {
        let count =
            state == .closed
            ? 0
            : (partial?.bytes.capacity ?? 0) + ahead.capacity + (unsent?.ownCount ?? 0)
                + (tls?.byteCount ?? 0) + (streams?.byteCount ?? 0)
        loop.connectionMemory?.add(count - ownCount)
        ownCount = count
    }

    // MARK: Requests

    /// Waits for a second, and up to a quarter more. Otherwise requests that were postponed
    /// together would come back together, and others would wait for all of them.
    func postpone() {
        state = .postponed
        timeLimit = .until(loop.monotonicNanoseconds + UInt64(1_000 + number % 32 * 8) * 1_000_000)
    }

    /// Takes a request that an engine has parsed, which is valid only during this call.
    func received(_ parsed: ParsedRequest) {
        let wasPostponed = state == .postponed
        (state, number, delegateCount, isWrite) = (.answering, loop.nextNumber(), 0, false)
        loop.received(Request(parsed, on: self, wasPostponed: wasPostponed), from: self)
    }

    /// See `Request.watchConnection`.
    func watch() -> UInt32 {
        if watchID == 0 {
            loop.watchCount = loop.watchCount % 0xFF_FFFF + 1
            watchID = loop.watchCount << 8 | UInt32(loop.index)
        }
        return watchID
    }

    /// Holds the request beyond its turn. The socket is still read, so a client that hangs up is
    /// noticed; see `inputEnded`.
    func park() {
        state = .parked
        // The idle timer runs on, so waking thousands of polls does not start thousands of timers.
        timeLimit = .idle
        loop.statistics.parked += 1
    }

    // MARK: Replying

    func reply(_ head: ReplyHead, _ body: Span<UInt8>) {
        beginReply(head)
        continueOutput(after: loop.replyWriter.send(head, body, to: self))
    }

    func reply(_ head: ReplyHead, _ body: SharedBody) {
        beginReply(head)
        continueOutput(after: loop.replyWriter.send(head, body, to: self))
    }

    private func beginReply(_ head: ReplyHead) {
        if state == .parked { loop.statistics.parked -= 1 }
        (state, output) = (.writing, .reply)
        if head.closes || tls?.needsNewCheck(by: listener.certificate) == true {
            replyOptions.closes = true
        }
    }

    private func write(_ bytes: [UInt8], as kind: Output) {
        (state, output) = (.writing, kind)
        continueOutput(after: send(bytes.span))
    }

    private func continueOutput(after sent: Sent) {
        switch sent {
        case .all: outputSent()
        case .part:
            loop.statistics.slowReplies &+= 1
            wake(when: .writable)
            countOwn()
            startReplyTimeout()
        case .failed: close(byClient: true)
        }
    }

    func writeUnsent() {
        let offeredCount = unsent?.count ?? 0
        defer { loop.sends.charge(self, offeredCount: offeredCount) }
        switch sendUnsent() {
        case .all: outputSent()
        case .part: break
        case .failed: close(byClient: true)
        }
    }

    private func outputSent() {
        if ownCount > 0 { countOwn() }
        switch output {
        case .reply: replySent()
        case .refusal: linger()
        case .continuation:
            state = .reading
            wake(when: .readable)
            startRequestTimeout()
        }
    }

    private func replySent() {
        if replyOptions.closes { return close() }
        state = .reading
        wake(when: .readable)
        (timeLimit, lastReply) = (.idle, loop.monotonicNanoseconds)
        // TLS may end without the socket, which then never becomes readable again.
        if !ahead.isEmpty || isEndedByClient { wakeSoon() }
    }

    // MARK: Ends

    override func timedOut() { timeoutExpired() }

    /// Answers a bad message, which no engine gets to see.
    func refuse(_ violation: Violation) {
        loop.statistics.countRejection(violation)
        if violation.isLimit { LoopLog.limitReached(violation.sentence(loop.limits), by: source) }
        write(violation.answer(loop.limits), as: .refusal)
    }

    /// A plain close with unread bytes makes the kernel send a reset, which destroys the answer
    /// before the client has read it. So only this side is shut down, and what still comes is
    /// thrown away until the client closes or a limit is reached.
    private func linger() {
        endSending()
        state = .lingering
        wake(when: .readable)
        allow(seconds: loop.limits.lingerSecondsMax)
    }

    /// Closes at once; what is unsent is lost. Idempotent.
    func close(byClient: Bool = false) {
        if state == .closed { return }
        if state == .parked { loop.statistics.parked -= 1 }
        if isAsked { tellDelegate() }
        if watchID != 0 {
            loop.later { [loop, watchID, byClient = byClient || isEndedByClient] in
                loop.delegate?.connectionEnded(watchID, byClient: byClient)
            }
        }
        streams.take()?.close()
        loop.closed(self)
        state = .closed
        // evhttp shuts the socket down, so TLS has to say its last word first.
        endSession()
        evhttp.take()?.close()
        release()
        // `turnRequests`, `largeRequests` or `shares` may refer to this connection
        // for a while, so its memory is freed here.
        (partial, ahead) = (nil, [])
        countOwn()
    }
}
