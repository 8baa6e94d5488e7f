internal import Glibc

/// Serves a connection that speaks HTTP/2: its socket, its limits of time and memory, and its
/// streams, which are all of gRPC. Loop thread only. Owned by the connection until that is closed.
@safe final class StreamServer: HTTP2Delegate {
    /// What a client of HTTP/2 sends first. To `FrameGuard` it is a request of an unknown version.
    static let greeting = Array("PRI * HTTP/2.0\r\n".utf8)
    static let streamsMax = 1_024
    /// One TLS record, and as much without TLS.
    private static let readBytesMax = 16 * 1024
    /// What the library keeps resident for a session, and this object.
    private static let ownBytes = 17 * 1024
    /// The work of opening a stream.
    private static let openingWork = 2_048

    private enum Flush { case notDue, atEndOfTurn, queued }

    let connection: Connection
    let session: HTTP2Session
    /// The memory of the streams and their handlers.
    var streamBytes = 0
    /// How many streams have an `outputDeadline`.
    var sendingCount = 0
    /// Whether a deadline may have begun that the timer does not cover.
    var needsReview = true
    private(set) var streams = CompactMap<Int32, GRPCStream>()
    /// Set while the connection has no stream.
    private var idleDeadline: UInt64?
    /// Set while its socket takes no more.
    private var writeDeadline: UInt64?
    private var isInLine = false
    private var nextFlush = Flush.notDue
    /// The flow of the latest message.
    var flow: Flow

    private var loop: EventLoop { connection.loop }

    init(_ connection: Connection) {
        self.connection = connection
        flow = Flow(connection.source)
        session = HTTP2Session(
            .server(streamsMax: Self.streamsMax), headBytesMax: connection.loop.limits.headBytesMax)
        session.delegate = self
        // A stream may be idle for days, so the kernel has to find a client that is gone. gRPC
        // pings every five minutes: a node that gave up sooner in a partition would leave it
        // waiting on a dead connection when the partition has ended.
        for (option, value) in [(TCP_KEEPIDLE, 60), (TCP_KEEPINTVL, 15), (TCP_KEEPCNT, 18)] {
            setOption(connection.descriptor, SOL_TCP, option, Int32(value))
        }
        // Keepalive rests while a response is unacknowledged.
        setOption(connection.descriptor, SOL_TCP, TCP_USER_TIMEOUT, 330_000)
        connection.timeLimit = .none
    }

    var isIdle: Bool { streams.isEmpty }
    var byteCount: Int { Self.ownBytes + streamBytes }
    var unsentCount: Int { streams.entries.reduce(0) { $0 + $1.value.unsentCount } }

    // MARK: Reading

    /// No stream carries a renewal, so in a full turn the connection waits in line, unread.
    func ready() {
        // The socket would be reported in every turn. `flush` watches it again.
        if nextFlush == .queued { return connection.wake(when: []) }
        if connection.unsent != nil { return flushSoon() }
        guard loop.isTurnFull else { return read() }
        isInLine = true
        connection.wake(when: [])
        loop.overflow.add(connection, from: connection.source, byteCount: Self.readBytesMax)
    }

    func read() {
        isInLine = false
        connection.read(bytesMax: Self.readBytesMax)
        flushSoon()
    }

    func take(_ bytes: Span<UInt8>) {
        do throws(HTTP2Session.Failure) {
            let work = try session.read(bytes)
            loop.turnWork += work
            flushSoon()
        } catch {
            loop.turnWork += Self.readBytesMax + (error == .flood ? HTTP2Session.fieldBytesMax : 0)
            switch error {
            case .malformed: connection.close()
            case .flood: refuse("a client of HTTP/2 sends too many frames or fields")
            case .headTooLarge: refuse(Violation.headTooLarge.sentence(loop.limits))
            }
        }
    }

    func received(fields: [HTTP2Field], on id: Int32) {
        guard streams[id] == nil, fields[":method"] != nil else { return }
        loop.turnWork += Self.openingWork
        guard fields[":method"] == "POST",
            fields["content-type"]?.hasPrefix(GRPCMessage.contentType) == true
        else { return session.requireHTTP1(of: id) }
        if streams.isEmpty { (idleDeadline, connection.timeLimit) = (nil, .none) }
        let head = GRPCHead(fields: fields)
        let stream = GRPCStream(id, of: self, head)
        streams[id] = stream
        loop.statistics.streamsOpen += 1
        if loop.isStopping || loop.hasStopped {
            return stream.finish(GRPCStatus(.unavailable, EventLoop.stoppingSentence))
        }
        loop.delegate?.opened(stream, head)
    }

    func received(data: Span<UInt8>, on id: Int32) { streams[id]?.take(data) }

    func receivedEnd(on id: Int32) { streams[id]?.abort(GRPCStatus(.ok)) }

    func closed(_ id: Int32) {
        guard let stream = streams.removeValue(forKey: id) else { return }
        stream.close()
        loop.statistics.streamsOpen -= 1
        if streams.isEmpty { needsReview = true }
    }

    // MARK: Writing

    func body(of id: Int32) -> HTTP2Session.Body { streams[id]?.body() ?? .pause }

    /// All that a turn has for the connection leaves at its end, in one system call. A message
    /// that the `SendQueue` has just begun is written next, and so counts for the turn of its flow.
    func flushSoon() {
        guard nextFlush == .notDue else { return }
        if loop.sends.isServing { return queueFlush() }
        nextFlush = .atEndOfTurn
        loop.dueFlushes.append(self)
    }

    func flushOrQueue() {
        let hasOutput = connection.unsent != nil || session.hasOutput
        if loop.hasRoomToSend || !hasOutput { flush() } else { queueFlush() }
    }

    private func queueFlush() {
        nextFlush = .queued
        loop.sends.add(to: flow, hasBegun: true) { [connection] in connection.streams?.flush() }
    }

    private func flush() {
        nextFlush = .notDue
        if connection.state == .closed { return }
        if connection.tls?.needsNewCheck(by: connection.listener.certificate) == true {
            return hangUp("the server has new rules for certificates", isFault: false)
        }
        let countBefore = connection.unsent?.count
        var offeredCount = countBefore ?? 0
        var sent = connection.sendUnsent()
        if sent == .all, case let bytes = session.output(), !bytes.isEmpty {
            offeredCount += bytes.count
            sent = connection.send(bytes.span)
        }
        loop.sends.charge(connection, offeredCount: offeredCount)
        switch sent {
        case .failed: return connection.close(byClient: true)
        case .all where session.isOver: return connection.close()
        case .all:
            writeDeadline = nil
            if !isInLine {
                connection.wake(when: session.hasOutput ? [.readable, .writable] : .readable)
            }
        case .part:
            // Reading stops too, so a client cannot pile up responses that it does not take.
            connection.wake(when: .writable)
            if connection.unsent?.count != countBefore {
                writeDeadline = deadline(after: \.writeSecondsMax)
            }
        }
        connection.countOwn()
        let hasDeadline = sendingCount > 0 || idleDeadline != nil || writeDeadline != nil
        if connection.timeLimit == .none, needsReview || hasDeadline { review() }
    }

    // MARK: Time

    func deadline(after seconds: KeyPath<HTTPLimits, Int>) -> UInt64 {
        loop.monotonicNanoseconds + UInt64(max(0, loop.limits[keyPath: seconds])) * 1_000_000_000
    }

    /// Ends what is overdue, and sets the timer for the rest. A stream that has nothing under way
    /// has no deadline, and costs no timer.
    func review() {
        let now = loop.monotonicNanoseconds
        needsReview = false
        if streams.isEmpty { idleDeadline = idleDeadline ?? deadline(after: \.idleSecondsMax) }
        var next = idleDeadline ?? .max
        if next <= now { return hangUp("the connection is idle", isFault: false) }
        next = min(next, writeDeadline ?? .max)
        let open = streams.entries
        for (_, stream) in open { next = min(next, stream.outputDeadline ?? .max) }
        // A client that has made room waits for the server, unless the server needs the memory.
        if next <= now, nextFlush == .queued, !loop.memory.isTight {
            next = deadline(after: \.writeSecondsMax)
        } else if next <= now {
            loop.statistics.slowReadersClosed &+= 1
            return refuse("a reply is read too slowly")
        }
        for (_, stream) in open {
            if let due = stream.inputDeadline, due <= now {
                stream.abort(GRPCStatus(.deadlineExceeded, "a message has not come in time"))
            }
            next = min(next, stream.inputDeadline ?? .max)
        }
        connection.timeLimit = next == .max ? .none : .until(next)
    }

    // MARK: Ends

    private func refuse(_ sentence: String) {
        LoopLog.limitReached(sentence, by: connection.source)
        hangUp(sentence, isFault: true)
    }

    /// Says why, if the socket takes that at once, and closes.
    func hangUp(_ sentence: String, isFault: Bool) {
        session.delegate = nil
        if connection.unsent == nil {
            session.goAway(sentence, isFault: isFault)
            let bytes = session.output()
            if !bytes.isEmpty { _ = connection.send(bytes.span) }
        }
        connection.close()
    }

    /// Called once, by the connection.
    func close() {
        session.delegate = nil
        loop.statistics.streamsOpen -= streams.count
        for (_, stream) in exchange(&streams, with: CompactMap()).entries { stream.close() }
    }
}
