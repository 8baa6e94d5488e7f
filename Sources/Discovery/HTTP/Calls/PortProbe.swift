internal import Glibc

/// What an attempt to connect, and perhaps one request, says of a port.
package enum ProbeOutcome: Equatable, Sendable {
    /// A connection without a request was accepted, with its TLS handshake if there is one.
    case open
    /// `location`: the value of that header.
    case status(Int, location: [UInt8]? = nil)
    /// The response to a gRPC call.
    case message([UInt8])
    /// The status of a gRPC call, other than 0.
    case callFailed(Int)
    /// The host has answered with a reset, as it does if nothing listens.
    case refused
    /// What accepts connections fails at TLS or HTTP.
    case broken(reason: String)
    case timedOut
    /// An ICMP message, or no route.
    case unreachable(reason: String)
    /// An error of this machine.
    case notTried(reason: String)
    /// Clients need the file that the probe had borrowed, or was to borrow.
    case interrupted
}

/// What a probe sends.
package struct ProbeRequest: Sendable {
    enum Content {
        case http(bytes: [UInt8], isHEAD: Bool)
        case grpc([HTTP2Field], message: [UInt8])
    }

    let content: Content

    /// A gRPC call with one message.
    package init(grpc path: String, at authority: String, usesTLS: Bool, message: [UInt8]) {
        let fields = [
            (":method", "POST"), (":scheme", usesTLS ? "https" : "http"), (":path", path),
            (":authority", authority), ("content-type", GRPCMessage.contentType),
            ("te", "trailers"), ("user-agent", "discovery-check"),
        ]
        content = .grpc(fields, message: message)
    }

    /// A request of HTTP/1.1, of whose response only the head matters.
    ///
    /// Traps if a text would break the request apart. `body`: nil for no `Content-Length`.
    package init(
        method: String, target: String, headers: [(name: String, value: String)], body: [UInt8]?
    ) {
        precondition(!(method + target).utf8.contains(0x20), "a broken request")
        let framing = body.map { [("Content-Length", "\($0.count)")] } ?? []
        let head = headLines(
            "\(method) \(target) HTTP/1.1", headers + framing + [("Connection", "close")])
        content = .http(bytes: head + "\r\n".utf8 + (body ?? []), isHEAD: method == "HEAD")
    }
}

/// Whose certificates a probe accepts, and the name or IP address that they must have.
package typealias ProbeTLS = (authorities: TrustedCAs, host: String)

/// Connects to a port, sends nothing or one request, and closes. Loop thread only. Owned by
/// `EventLoop.probes` until it has its result.
@safe final class PortProbe: Socket {
    private enum Stage { case dialing, shakingHands, reading }

    static let headBytesMax = 16_384
    static let bodyBytesMax = 32_768

    /// How long the body of a redirect may delay the next request.
    private static let redirectBodyNanoseconds: UInt64 = 20_000_000

    private let request: ProbeRequest?
    private let security: ProbeTLS?
    private let completion: (ProbeOutcome) -> Void
    private var stage = Stage.dialing
    private var isIPv4 = false
    fileprivate(set) var hasBorrowedFile = false
    /// The time that the probe gets once more if a long turn has used it up.
    private var spareNanoseconds: UInt64?
    /// Read to its end if it is short: a close before that would reset the connection.
    private var reply: ProbeReply
    /// In place of `reply`, for gRPC.
    private var call: UnaryCall?

    fileprivate init(
        _ loop: EventLoop, _ request: ProbeRequest?, _ security: ProbeTLS?,
        completion: @escaping (ProbeOutcome) -> Void
    ) {
        (self.request, self.security, self.completion) = (request, security, completion)
        let bodyBytesMax =
            if case .http(_, true)? = request?.content { 0 } else { Self.bodyBytesMax }
        reply = ProbeReply(headBytesMax: Self.headBytesMax, bodyBytesMax: bodyBytesMax)
        super.init(loop)
    }

    fileprivate func start(_ address: SocketAddress, timeoutMilliseconds: Int) {
        isIPv4 = address.family == AF_INET
        let opened = loop.takeProbeSocket(isIPv4: isIPv4)
        if opened < 0 { return finish(.notTried(reason: String(errno: errno))) }
        open(opened, wakingWhen: [])
        var code = unsafe address.read { unsafe connect(descriptor, $0, $1) } ? 0 : errno
        // A port of this machine has refused by now, which saves waiting for it.
        if code == EINPROGRESS { code = connectError }
        if code != 0 { return dialed(code) }
        wake(when: .writable)
        let time = UInt64(timeoutMilliseconds) * 1_000_000
        (timeLimit, spareNanoseconds) = (.until(loop.monotonicNanoseconds + time), time)
    }

    override func ready() {
        switch stage {
        case .dialing: dialed(connectError)
        case .shakingHands: shakeHands()
        case .reading: read()
        }
    }

    override func timedOut() {
        guard reply.outcome == nil, isReady, let time = spareNanoseconds.take() else {
            return finish(reply.outcome ?? .timedOut)
        }
        timeLimit = .until(loop.monotonicNanoseconds + time)
    }

    private func dialed(_ code: Int32) {
        switch code {
        case 0: break
        // "Port unreachable" is ECONNREFUSED too, but only a firewall says that of a TCP port.
        // Telling it from a reset needs Linux 5.8 or later.
        case ECONNREFUSED where recv(descriptor, nil, 0, Int32(MSG_ERRQUEUE)) < 0:
            if isIPv4, disconnect() { loop.spareSockets.append(detach()) }
            return finish(.refused)
        case EADDRNOTAVAIL, EAGAIN, ENOBUFS, ENOMEM, EPERM, EACCES:
            return finish(.notTried(reason: String(errno: code)))
        default: return finish(.unreachable(reason: String(errno: code)))
        }
        guard let (authorities, host) = security else { return sendRequest() }
        tls = TLSSession(authorities, for: [host], on: descriptor)
        if tls == nil { return finish(.notTried(reason: "out of memory")) }
        if case .grpc? = request?.content { tls?.offerHTTP2() }
        stage = .shakingHands
        wake(when: .readable)
        shakeHands()
    }

    /// Lets the socket connect anew; see connect(2) on AF_UNSPEC.
    private func disconnect() -> Bool {
        var nowhere = sockaddr()
        nowhere.sa_family = sa_family_t(AF_UNSPEC)
        return unsafe connect(descriptor, &nowhere, socklen_t(MemoryLayout<sockaddr>.size)) == 0
    }

    private func shakeHands() {
        guard let tls else { return }
        switch tls.shakeHands() {
        case .bytes: sendRequest()
        case .nothing: break
        case .end: finish(.broken(reason: tls.failure))
        }
    }

    private func sendRequest() {
        stage = .reading
        switch request?.content {
        case nil: finish(.open)
        case .http(let bytes, _): write(bytes)
        case .grpc(let fields, let message):
            call = UnaryCall(fields, message: message)
            write(call?.output() ?? [])
        }
    }

    private func write(_ bytes: [UInt8]) {
        if bytes.isEmpty { return }
        wake(when: send(bytes.span) == .part ? [.readable, .writable] : .readable)
    }

    private func read() {
        if sendUnsent() == .all { wake(when: .readable) }
        switch receive() {
        case .nothing: break
        case .end:
            finish(reply.outcome ?? .broken(reason: "the connection ends without a response"))
        case .bytes(let count):
            let inbox = unsafe loop.inbox
            if let call {
                call.read(unsafe inbox.span.extracting(..<count))
                write(call.output())
                if let outcome = call.outcome { finish(outcome) }
                return
            }
            reply.read(unsafe inbox.span.extracting(..<count))
            if reply.isComplete, let outcome = reply.outcome { return finish(outcome) }
            if case .status(300..<400, .some)? = reply.outcome, case .until(let end) = timeLimit {
                timeLimit = .until(
                    min(end, loop.monotonicNanoseconds + Self.redirectBodyNanoseconds))
            }
        }
    }

    func finish(_ outcome: ProbeOutcome) {
        release()
        if exchange(&hasBorrowedFile, with: false) { loop.returnFile() }
        loop.later { [completion] in completion(outcome) }
        loop.probes[ObjectIdentifier(self)] = nil
    }
}

extension EventLoop {
    /// Finds out whether a port is open, or what it answers to `request`. `host` is an IP address;
    /// a name is never resolved. The caller limits how many probes there are. Loop thread only.
    ///
    /// With `borrowsFile` the probe takes one of the `spareFiles`, and may be `interrupted`.
    /// `completion` is called once, in this thread, and never before `probe` has returned.
    package func probe(
        _ host: String, port: UInt16, request: ProbeRequest? = nil, tls: ProbeTLS? = nil,
        timeoutMilliseconds: Int, borrowsFile: Bool = false,
        completion: @escaping (ProbeOutcome) -> Void
    ) {
        preconditionOnLoop()
        guard !hasStopped, let address = SocketAddress.literal(host, port: port) else {
            let reason = hasStopped ? "the node stops" : "no IP address"
            return later { completion(.notTried(reason: reason)) }
        }
        if borrowsFile, !borrowFile() { return later { completion(.interrupted) } }
        let probe = PortProbe(self, request, tls, completion: completion)
        probe.hasBorrowedFile = borrowsFile
        probes[ObjectIdentifier(probe)] = probe
        probe.start(address, timeoutMilliseconds: timeoutMilliseconds)
    }

    /// Opening and closing a socket takes about as long as being refused, and after a mass crash
    /// thousands of probes are. So a refused socket serves the next probe of its turn. One of IPv6
    /// does not, because it may keep the link or the IPv4 mapping of its last address.
    ///
    /// If the result is below 0, errno says why.
    fileprivate func takeProbeSocket(isIPv4: Bool) -> Int32 {
        if let spare = spareSockets.popLast() {
            if isIPv4 { return spare }
            // Spare sockets count towards the caller's limit for probes.
            Glibc.close(spare)
        }
        let opened = openSocket(family: isIPv4 ? AF_INET : AF_INET6)
        if opened < 0 { return opened }
        statistics.probeSocketsOpened &+= 1
        // Queues ICMP errors, which would otherwise look like a reset; see `PortProbe.dialed`.
        if isIPv4 {
            setOption(opened, SOL_IP, IP_RECVERR, 1)
        } else {
            setOption(opened, SOL_IPV6, IPV6_RECVERR, 1)
        }
        return opened
    }

    func closeSpareSockets() {
        while let spare = spareSockets.popLast() { Glibc.close(spare) }
    }
}
