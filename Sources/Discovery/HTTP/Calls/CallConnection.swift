internal import CLibevent
internal import Glibc

/// One connection to another host: opened for a call, then kept for further ones. Loop thread only.
/// Owned by `CallPool` until it is closed.
///
/// ```
///  resolving ──▶ dialing ──▶ busy ◀──▶ idle        any phase ──▶ closed
/// ```
@safe final class CallConnection: Socket {
    enum Phase {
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
    private unowned let pool: CallPool
    private(set) var phase = Phase.resolving
    /// The call that is being made; nil while idle.
    private var call: OutgoingCall?
    /// When the call has to be over, on the steady clock.
    private var callEnd: UInt64
    /// Addresses of the host that are still to be tried.
    private var candidates: ArraySlice<SocketAddress> = []
    private var reader = ReplyReader(headBytesMax: 0, bodyBytesMax: 0)
    /// Bytes of the present reply, charged to `EventLoop.memory`.
    private var replyCount = 0 {
        didSet { loop.memory.charge(replyCount - oldValue) }
    }
    /// Requests sent on this connection.
    private var sentCount = 0

    init(_ pool: CallPool, for call: OutgoingCall, until end: UInt64) {
        self.pool = pool
        self.call = call
        address = call.address
        callEnd = end
        super.init(pool.loop)
    }

    override func ready() {
        switch phase {
        case .dialing where isEncrypted: shakeHands()
        case .dialing: connected()
        case .busy:
            if sendUnsent() == .all { wake(when: .readable) }
            read()
        case .idle: read()
        case .resolving, .closed: break
        }
    }

    override func timedOut() {
        switch phase {
        case .idle: close()
        case .dialing where callEnd > loop.monotonicNanoseconds:
            dialNext(after: "no answer within \(loop.limits.dialMilliseconds) ms")
        default: fail(.timedOut)
        }
    }

    // MARK: Connecting

    /// Looks the host up if it is a name, and dials.
    func findHost() {
        if let literal = SocketAddress(literal: address.host, port: address.dialedPort) {
            return dial(.success([literal]))
        }
        // The name goes into the Host header too, which such bytes would break.
        guard address.host.utf8.allSatisfy({ $0 > 0x20 && $0 != 0x7F }) else {
            return fail(
                .cannotResolve(reason: "the host name contains blanks or control bytes"))
        }
        guard open(-1, wakingWhen: []), NameLookup.start(address, for: loop.handle) else {
            return fail(.cannotResolve(reason: "too many host names are being resolved at once"))
        }
        timeLimit = .until(callEnd)
    }

    func dial(_ addresses: Result<[SocketAddress], CallFailure>) {
        switch addresses {
        case .failure(let failure): fail(failure)
        case .success(let addresses):
            phase = .dialing
            candidates = addresses[...]
            dialNext(after: "the name has no address")
        }
    }

    /// Dials the next address, skipping those that fail at once. The call fails if there is none.
    private func dialNext(after reason: String) {
        var reason = reason
        while let candidate = candidates.popFirst() {
            release()
            if let failure = connect(candidate) {
                reason = failure
                continue
            }
            let dialEnd =
                loop.monotonicNanoseconds + UInt64(max(0, loop.limits.dialMilliseconds)) * 1_000_000
            timeLimit = .until(min(dialEnd, callEnd))
            return
        }
        fail(.unreachable(reason: reason))
    }

    /// Begins to connect. Returns the reason if that fails at once.
    private func connect(_ candidate: SocketAddress) -> String? {
        let descriptor = candidate.openSocket()
        if descriptor < 0 { return SocketAddress.text(ofError: errno) }
        SocketAddress.setOption(descriptor, SOL_TCP, TCP_NODELAY, 1)
        let status = unsafe candidate.withPointer { unsafe Glibc.connect(descriptor, $0, $1) }
        if status != 0, errno != EINPROGRESS {
            let reason = SocketAddress.text(ofError: errno)
            Glibc.close(descriptor)
            return reason
        }
        return open(descriptor, wakingWhen: .writable) ? nil : "out of memory"
    }

    /// The attempt to connect has ended, with or without success.
    private func connected() {
        let code = SocketAddress.error(of: descriptor)
        guard code == 0, let call else {
            return dialNext(after: SocketAddress.text(ofError: code))
        }
        guard let authorities = call.security?.authorities else {
            return send(call, until: callEnd)
        }
        let isAddress = SocketAddress(literal: address.host, port: 0) != nil
        tls = TLSSession(
            authorities, for: address.host, isAddress: isAddress, on: descriptor)
        wake(when: .readable)
        shakeHands()
    }

    private func shakeHands() {
        guard let tls, let call else { return dialNext(after: "out of memory") }
        switch tls.shakeHands() {
        case .bytes: send(call, until: callEnd)
        case .nothing: break
        case .end: dialNext(after: tls.failure)
        }
    }

    // MARK: Sending

    /// Sends the request of a call; the reply will be read into a reader of its own.
    func send(_ call: OutgoingCall, until end: UInt64) {
        assert(phase == .idle || phase == .dialing, "a call connection serves one call at a time")
        phase = .busy
        self.call = call
        callEnd = end
        timeLimit = .until(end)
        sentCount += 1
        reader = ReplyReader(
            headBytesMax: loop.limits.headBytesMax, bodyBytesMax: call.replyBytesMax)
        let request = call.head + call.body
        loop.statistics.callBytesSent &+= request.count
        // Even if sending has failed, there may be a reply to read. If not, reading finds the end.
        let sent = send(request.span)
        wake(when: sent == .part ? [.readable, .writable] : .readable)
    }

    // MARK: Receiving

    private func read() {
        switch receive() {
        case .nothing: break
        case .end(let isOrderly):
            if phase == .busy {
                ended(isOrderly: isOrderly)
            } else {
                close()
                pool.add(.hungUp(address))
            }
        // Bytes without a request are no reply. Mostly they are a 408 before the server closes.
        case .bytes where phase != .busy: close()
        case .bytes(let count):
            let inbox = loop.inbox
            take(inbox.span.extracting(..<count))
        }
    }

    /// Smaller replies are taken also when memory has run out.
    private static let smallReplyBytes = 1 << 20

    private func take(_ bytes: Span<UInt8>) {
        do throws(Violation) {
            let surplus = try reader.read(bytes)
            loop.statistics.callBytesReceived &+= bytes.count - surplus
            replyCount += bytes.count - surplus
            if replyCount > Self.smallReplyBytes, loop.memory.isExhausted {
                return fail(.replyTooLarge)
            }
            // Bytes after the reply would be taken for the next one. And a server that answers
            // before it has the whole request will not read the rest.
            if reader.isComplete {
                finish(keepsOpen: surplus == 0 && unsent == nil && reader.keepsOpen)
            }
        } catch {
            fail(
                error == .bodyTooLarge
                    ? .replyTooLarge : .malformed(reason: error.sentence(loop.limits)))
        }
    }

    private func finish(keepsOpen: Bool) {
        guard let call else { preconditionFailure("a reply without a call") }
        self.call = nil
        pool.add(.answered(call.id, reader))
        reader = ReplyReader(headBytesMax: 0, bodyBytesMax: 0)
        replyCount = 0
        if !keepsOpen { return close() }
        phase = .idle
        allow(seconds: loop.limits.callIdleSeconds)
    }

    // MARK: Ends

    private func ended(isOrderly: Bool) {
        if isOrderly, reader.ended() { return finish(keepsOpen: false) }
        if !reader.hasBegun, sentCount > 1, let call {
            self.call = nil
            close()
            pool.retry(call, until: callEnd)
        } else {
            fail(.closed)
        }
    }

    func isMaking(_ call: OutgoingCall) -> Bool { self.call?.id == call.id }

    /// Drops the call, and closes: the reply may still come.
    func cancel() {
        call = nil
        close()
    }

    /// Fails the call, if there is one, and closes.
    func fail(_ failure: CallFailure) {
        if let call { pool.add(.failed(call.id, failure)) }
        call = nil
        close()
    }

    /// Closes the connection and removes it from the pool. Idempotent.
    private func close() {
        if phase == .closed { return }
        phase = .closed
        replyCount = 0
        release()
        pool.closed(self)
    }

    deinit { assert(phase == .closed, "a call connection was forgotten") }
}
