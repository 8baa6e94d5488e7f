/// All calls that a loop makes: their connections and outcomes. Loop thread only.
///
/// evhttp's own client is not used. In libevent 2.1.12 (http.c) it has these faults:
///
/// - It takes bytes after a reply for the reply to the next request, and also the final reply after
///   an interim one other than 100 (evhttp_start_read_, evhttp_read_header).
/// - It takes the first of two Content-Lengths, and loses the error of a connect.
/// - Its timeout starts anew with every read, and it resolves names on the loop.
/// - It ends the process in states that it considers impossible (evhttp_read_cb).
///
/// So a call is a `Socket` and a `ReplyReader`.
@safe final class CallPool {
    unowned let loop: EventLoop
    /// Each serves one call at a time. Their number is not limited here: whoever makes the calls
    /// limits how many there are at once.
    private var connections: [CallAddress: [CallConnection]] = [:]
    /// Outcomes that the delegate has not been told yet.
    private var outcomes: [Outcome] = []
    private var hasEnded = false

    enum Outcome {
        case answered(UInt64, ReplyReader)
        case failed(UInt64, CallFailure)
        case hungUp(CallAddress)
    }

    /// A day, which for a call is as good as no limit.
    private static let millisecondsMax = 86_400_000

    init(_ loop: EventLoop) { self.loop = loop }

    /// Makes the call on an idle connection, or on a new one. After `end` it is dropped.
    func start(_ call: OutgoingCall) {
        call.preconditionSendable()
        if hasEnded { return }
        let milliseconds = min(max(0, call.timeoutMilliseconds), Self.millisecondsMax)
        let end = loop.monotonicNanoseconds + UInt64(milliseconds) * 1_000_000
        if let idle = connections[call.address]?.last(where: { $0.phase == .idle }) {
            idle.send(call, until: end)
        } else {
            connect(for: call, until: end)
        }
    }

    /// Makes a call again whose connection had served earlier calls, and was closed without reply.
    /// The other side may close an idle connection at any time, also while a request is on its way.
    /// The call can arrive twice, because the other side may have read the first request.
    func retry(_ call: OutgoingCall, until end: UInt64) {
        loop.statistics.callRetries &+= 1
        connect(for: call, until: end)
    }

    /// Makes the call on a new connection.
    private func connect(for call: OutgoingCall, until end: UInt64) {
        let connection = CallConnection(self, for: call, until: end)
        connections[call.address, default: []].append(connection)
        loop.statistics.callConnections += 1
        connection.findHost()
    }

    func cancel(_ call: OutgoingCall) {
        connections[call.address]?.first { $0.isMaking(call) }?.cancel()
    }

    func resolved(_ address: CallAddress, to outcome: Result<[SocketAddress], CallFailure>) {
        for connection in connections[address] ?? [] where connection.phase == .resolving {
            connection.dial(outcome)
        }
    }

    /// Forgets a connection that has been closed.
    func closed(_ connection: CallConnection) {
        let others = connections[connection.address]?.filter { $0 !== connection } ?? []
        connections[connection.address] = others.isEmpty ? nil : others
        loop.statistics.callConnections -= 1
    }

    // MARK: Outcomes

    func add(_ outcome: Outcome) {
        if case .failed = outcome { loop.statistics.callsFailed &+= 1 }
        outcomes.append(outcome)
    }

    var hasOutcomes: Bool { !outcomes.isEmpty }

    /// Returns the outcomes since the last time.
    func takeOutcomes() -> [Outcome] {
        defer { outcomes.removeAll() }
        return outcomes
    }

    /// Fails the calls under way and closes everything. The outcomes still have to be told.
    func end() {
        hasEnded = true
        for connection in connections.values.joined() { connection.fail(.stopped) }
    }
}

extension EventLoop {
    /// Sends a request to another host. The delegate is told the reply or the failure exactly once,
    /// never during this call. Loop thread only; every method of the delegate may call it.
    ///
    /// If a connection that was kept open turns out to be closed by the other side, the call is
    /// sent once more, so it may arrive twice. When the loop stops, calls under way fail as
    /// `stopped`. A call made in answer to that is dropped without an outcome.
    package func call(_ call: OutgoingCall) {
        preconditionOnLoop()
        calls?.start(call)
    }

    /// Ends a call whose reply is not needed any more. The delegate is told no outcome.
    package func cancel(_ call: OutgoingCall) { calls?.cancel(call) }

    func tellCallOutcomes() {
        for outcome in calls?.takeOutcomes() ?? [] {
            switch outcome {
            case .answered(let id, let reader): delegate?.answered(CallReply(id: id, reader))
            case .failed(let id, let failure): delegate?.callFailed(id, failure)
            case .hungUp(let address): delegate?.hostHungUp(address.host, port: address.port)
            }
        }
    }
}
