internal import Glibc

/// One connection to another host: opened for a call, then kept for further ones. Loop thread only.
/// Owned by `EventLoop.callPool` until it is closed.
///
/// ```
///  resolving ──▶ dialing ──▶ busy ◀──▶ idle        any state ──▶ closed
///      ▲                      │
///      └────── a retry ───────┘
/// ```
@safe final class CallConnection: Socket {
    enum State {
        /// The addresses of the host are being looked up.
        case resolving
        /// Tries one address of the host after the other. With TLS, shakes hands.
        case dialing
        /// Sends the request and reads the reply.
        case busy
        case idle
        case closed
    }

    let address: CallAddress
    private var state = State.resolving {
        didSet {
            if oldValue == .resolving { loop.callPool.removeResolving(self) }
            if oldValue == .idle { loop.callPool.removeIdle(self) }
            if state == .idle { loop.callPool.addIdle(self) }
        }
    }
    /// nil while idle or closed.
    private var call: PendingCall?
    /// Addresses of the host that are still to be tried.
    private var candidates: ArraySlice<SocketAddress> = []
    /// Whether the host has no certificate for itself, so that its aliases are asked for.
    private var usesAlias = false
    /// The address that was dialed last.
    private var dialed: SocketAddress?
    private var reply = CallReply(headBytesMax: 0, bodyBytesMax: 0)
    /// The counts of the present socket, at the end of the last call that counted them.
    private var packets = PacketCounts()
    /// Bytes of the present reply, charged to `EventLoop.memory`.
    private var replyCount = 0 {
        didSet { loop.memory.charge(replyCount - oldValue) }
    }
    /// Smaller replies are taken also when memory has run out.
    private static let smallReplyBytes = 1 << 20
    /// How much of the request was still to be delivered at the last look, and when that was.
    private var undelivered = (count: 0, time: UInt64(0))
    /// No event tells that the host has acknowledged bytes, so the connection looks this often.
    private static let lookNanoseconds: UInt64 = 250_000_000

    init(_ loop: EventLoop, to address: CallAddress) {
        self.address = address
        super.init(loop)
    }

    func start(_ call: PendingCall) {
        (self.call, call.connection) = (call, self)
        if state == .idle { send(call) } else { findHost(for: call) }
    }

    /// Whether the host's name, as the caller has resolved it, no longer leads here.
    func isOutdated(by resolved: [String]) -> Bool {
        guard !resolved.isEmpty, let dialed else { return false }
        return !resolved.contains(dialed.host)
    }

    override func ready() {
        guard let call else { return readIdle() }
        if state == .dialing { return isEncrypted ? shakeHands(for: call) : connected(for: call) }
        if sendUnsent() == .all { wake(when: .readable) }
        switch receive() {
        case .nothing: break
        case .end(let isOrderly): ended(call, isOrderly: isOrderly)
        case .bytes(let count):
            call.lastProgress = loop.monotonicNanoseconds
            let inbox = unsafe loop.inbox
            take(unsafe inbox.span.extracting(..<count))
        }
    }

    override func timedOut() {
        if state == .busy, let call, call.request.stallMilliseconds != nil {
            let count = undeliveredCount
            if count < undelivered.count {
                call.lastProgress = max(call.lastProgress, undelivered.time)
            }
            if call.deadline > loop.monotonicNanoseconds { return watch(call, undelivered: count) }
        }
        guard state == .dialing, let call, call.deadline > loop.monotonicNanoseconds else {
            return fail(.timedOut)
        }
        if isReady { return startDialTime(of: call) }
        dialNext(for: call, after: "no answer within \(dialMilliseconds(of: call)) ms")
    }

    private func startDialTime(of call: PendingCall) {
        let wait = UInt64(max(1, dialMilliseconds(of: call))) * 1_000_000
        timeLimit = .until(min(loop.monotonicNanoseconds + wait, call.deadline))
    }

    private func watch(_ call: PendingCall, undelivered count: Int) {
        undelivered = (count, loop.monotonicNanoseconds)
        let looksAgain = count > 0 && call.request.stallMilliseconds != nil
        timeLimit = .until(
            min(call.deadline, looksAgain ? undelivered.time + Self.lookNanoseconds : .max))
    }

    private func dialMilliseconds(of call: PendingCall) -> Int {
        loop.limits.dialMilliseconds + call.request.distanceMilliseconds
    }

    // MARK: Connecting

    /// Looks the host up if it is a name, and dials.
    private func findHost(for call: PendingCall) {
        // The name goes into the Host header too, which such bytes would break.
        guard address.host.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F }) else {
            return fail(.cannotResolve(reason: "the host name contains blanks or control bytes"))
        }
        let literals = ([address.host] + call.request.resolved).compactMap {
            SocketAddress.literal($0, port: address.dialedPort)
        }
        if !literals.isEmpty { return resolved(.success(literals)) }
        guard loop.resolve(self) else {
            return fail(.cannotResolve(reason: "too many host names are being resolved at once"))
        }
        open(-1, wakingWhen: [])
        timeLimit = .until(call.deadline)
    }

    func resolved(_ addresses: Result<[SocketAddress], CallFailure>) {
        guard state == .resolving, let call else { return }
        do { candidates = try addresses.get()[...] } catch { return fail(error) }
        state = .dialing
        dialNext(for: call, after: "the name has no address")
    }

    /// Dials the next address, skipping those that fail at once. The call fails if there is none.
    private func dialNext(for call: PendingCall, after reason: String) {
        var reason = reason
        while let candidate = candidates.popFirst() {
            release()
            dialed = candidate
            open(openSocket(family: candidate.family), wakingWhen: [])
            if let source = call.request.source.flatMap({ SocketAddress.literal($0, port: 0) }),
                source.family == candidate.family
            {
                _ = unsafe source.read { unsafe bind(descriptor, $0, $1) }
            }
            if descriptor >= 0,
                unsafe candidate.read(by: { unsafe connect(descriptor, $0, $1) })
                    || errno == EINPROGRESS
            {
                setOption(descriptor, SOL_TCP, TCP_NODELAY, 1)
                // A reset drops the unsent request, also if the process is killed. Otherwise the
                // kernel would deliver it after a partition, behind later writes.
                setOption(descriptor, SOL_SOCKET, SO_LINGER, 1, 0)
                packets = PacketCounts()
                wake(when: .writable)
                return startDialTime(of: call)
            }
            reason = String(errno: errno)
        }
        fail(.unreachable(reason: reason))
    }

    /// The attempt to connect has ended, with or without success.
    private func connected(for call: PendingCall) {
        let code = connectError
        if code != 0 { return dialNext(for: call, after: String(errno: code)) }
        guard let authorities = address.authorities else { return send(call) }
        tls = TLSSession(
            authorities, for: usesAlias ? address.aliases : [address.host], on: descriptor)
        wake(when: .readable)
        shakeHands(for: call)
    }

    private func shakeHands(for call: PendingCall) {
        switch tls?.shakeHands() {
        case .bytes: send(call)
        case .nothing: break
        case .end where tls?.isHostUncertified == true && !address.aliases.isEmpty && !usesAlias:
            usesAlias = true
            state = .resolving
            findHost(for: call)
        case .end, nil: dialNext(for: call, after: tls?.failure ?? "out of memory")
        }
    }

    // MARK: Request and reply

    private func send(_ call: PendingCall) {
        (state, call.lastProgress) = (.busy, loop.monotonicNanoseconds)
        reply = CallReply(
            headBytesMax: loop.limits.headBytesMax, bodyBytesMax: call.request.replyBytesMax)
        let request = call.request.bytes
        watch(call, undelivered: request.count)
        loop.statistics.callBytesSent &+= request.count
        // Even if sending has failed, there may be a reply to read. If not, reading finds the end.
        wake(when: send(request.span) == .part ? [.readable, .writable] : .readable)
    }

    private func take(_ bytes: Span<UInt8>) {
        do throws(Violation) {
            let surplus = try reply.read(bytes)
            loop.statistics.callBytesReceived &+= bytes.count - surplus
            replyCount += bytes.count - surplus
            if let call, call.onBody != nil, !reply.body.isEmpty {
                let (status, piece) = (reply.status, reply.takeBody())
                (replyCount, call.mayRetry) = (0, false)
                loop.later { call.onBody?(status, piece) }
            }
            if replyCount > Self.smallReplyBytes, loop.memory.isExhausted { throw .bodyTooLarge }
            // Bytes after the reply would be taken for the next one. And a server that answers
            // before it has the whole request will not read the rest.
            if reply.isComplete {
                succeed(keepsOpen: surplus == 0 && unsent == nil && reply.keepsOpen)
            }
        } catch {
            let reason = error.sentence(loop.limits)
            fail(error == .bodyTooLarge ? .replyTooLarge : .malformed(reason: reason))
        }
    }

    // MARK: Ends

    private func readIdle() {
        switch receive() {
        case .nothing: return
        case .end: loop.later { [loop, address] in loop.delegate?.hostHungUp(address) }
        // Bytes without a request are no reply. Mostly they are a 408 before the server closes.
        case .bytes: break
        }
        close()
    }

    private func ended(_ call: PendingCall, isOrderly: Bool) {
        if isOrderly, reply.ended() { return succeed(keepsOpen: false) }
        if let reason = tls?.refusal { return fail(.unreachable(reason: reason)) }
        guard call.mayRetry, replyCount == 0 else { return fail(.closed) }
        release()
        (state, call.mayRetry) = (.resolving, false)
        start(call)
    }

    /// Fails the call, if there is one, and closes.
    func fail(_ failure: CallFailure) {
        if call != nil { loop.statistics.callsFailed &+= 1 }
        finish(.failure(failure), keepsOpen: false)
    }

    private func succeed(keepsOpen: Bool) {
        if call?.request.countsPackets == true {
            let earlier = exchange(&packets, with: PacketCounts(of: descriptor))
            reply.packets = packets.since(earlier)
        }
        finish(.success(reply), keepsOpen: keepsOpen)
    }

    private func finish(_ outcome: CallOutcome, keepsOpen: Bool) {
        if let call = call.take() {
            call.connection = nil
            loop.later { call.completion?(outcome) }
        }
        if !keepsOpen { return close() }
        (state, reply, replyCount) = (.idle, CallReply(headBytesMax: 0, bodyBytesMax: 0), 0)
        allow(seconds: loop.limits.callIdleSeconds)
    }

    /// Drops the call, and removes the connection from the pool. Idempotent.
    func close() {
        if state == .closed { return }
        // Servers log a reset, so one is sent only for a request that is given up.
        if state == .idle || reply.isComplete, unsent == nil, descriptor >= 0 {
            setOption(descriptor, SOL_SOCKET, SO_LINGER, 0, 0)
        }
        (state, call, replyCount) = (.closed, nil, 0)
        release()
        loop.closed(self)
    }
}
