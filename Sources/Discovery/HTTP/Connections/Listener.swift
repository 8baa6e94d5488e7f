internal import CLibevent
internal import Glibc

/// A listening socket: accepts connections, and pauses while descriptors are used up. Loop thread
/// only.
@safe final class Listener: Socket {
    /// What an attempt to accept has found.
    enum Arrival {
        /// The client's socket and address, and evhttp's connection unless the engine is direct.
        case client(Int32, SocketAddress, EvhttpConnection?)
        case nobody
        /// Descriptors or memory have run out.
        case exhausted
    }

    /// Connections that the kernel keeps until they are accepted. It may keep fewer, see
    /// net.core.somaxconn.
    private static let backlog: Int32 = 4096
    private static let pauseNanoseconds: UInt64 = 100_000_000

    /// Position in `LoopConfiguration.listeners`.
    let position: Int
    /// The bound address, as a literal.
    let host: String
    /// Host and port as they were configured, for messages.
    private let name: String
    /// See `ListenerConfiguration.isReserved`.
    let isReserved: Bool
    /// The certificate for new connections; nil: they are not encrypted.
    var certificate: Certificate?
    /// Takes the accepted sockets, unless they are for HTTP.
    var onAccept: ((Int32, SocketAddress) -> Void)?
    private var isListening = false

    /// Binds; connections are refused until `listen`.
    init(
        _ loop: EventLoop, _ configuration: ListenerConfiguration, position: Int
    ) throws(LoopError) {
        let (host, port) = (configuration.host, configuration.port)
        let address = try SocketAddress.listening(host, port: port)
        self.host = address.host
        (self.position, name) = (position, "\(host) port \(port)")
        (isReserved, certificate) = (configuration.isReserved, configuration.certificate)
        super.init(loop)
        let isShared = loop.group.shares(configuration)
        let mustCheck = loop.index == 0 && port != 0 && (isShared || configuration.opensLater)
        if !mustCheck || Self.isFree(address), bind(to: address, isShared: isShared) { return }
        defer { release() }
        throw failure(errno)
    }

    /// Whether no other socket is bound to the address. Without this check a second server could
    /// share the port unnoticed (SO_REUSEPORT), or would find it taken only when it listens.
    private static func isFree(_ address: SocketAddress) -> Bool {
        let probe = openSocket(family: address.family)
        if probe < 0 { return false }
        defer { close(probe) }
        func bind() -> Bool { unsafe address.read { unsafe Glibc.bind(probe, $0, $1) } }
        if bind() { return true }
        // There may be only remains of earlier connections, which do not prevent listening. Another
        // socket does, whether it listens or has turned off its SO_REUSEADDR.
        setOption(probe, SOL_SOCKET, SO_REUSEADDR, 1)
        return bind() && Glibc.listen(probe, 1) == 0
    }

    /// Accepted sockets inherit the options that are set here.
    private func bind(to address: SocketAddress, isShared: Bool) -> Bool {
        open(openSocket(family: address.family), wakingWhen: [])
        if descriptor < 0 { return false }
        setOption(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1)
        // With `net.ipv6.bindv6only`, `::` would not serve IPv4.
        if address.family == AF_INET6 { setOption(descriptor, Int32(IPPROTO_IPV6), IPV6_V6ONLY, 0) }
        // Otherwise a pipelined reply would wait until the one before is acknowledged.
        setOption(descriptor, SOL_TCP, TCP_NODELAY, 1)
        // Otherwise the kernel would buffer megabytes that the client does not read.
        setOption(descriptor, SOL_TCP, TCP_NOTSENT_LOWAT, 128 * 1024)
        if isShared { setOption(descriptor, SOL_SOCKET, SO_REUSEPORT, 1) }
        // SO_REUSEADDR ignores remains of earlier connections, but also hides this socket from the
        // `isFree` of a second server. So the option is off between binding and listening.
        setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, 1)
        defer { setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, 0) }
        return unsafe address.read { unsafe Glibc.bind(descriptor, $0, $1) }
    }

    private func failure(_ code: Int32) -> LoopError {
        guard code == EADDRNOTAVAIL else { return LoopError("listen on \(name)", errno: code) }
        return LoopError(
            "listen on \(name)",
            "this machine does not have that address: behind NAT, give 0.0.0.0 as the host")
    }

    /// The bound port, also when 0 was configured.
    var port: UInt16 {
        unsafe SocketAddress.written { unsafe getsockname(descriptor, $0, $1) }?.port ?? 0
    }

    /// Starts to accept connections. Idempotent.
    func listen() throws(LoopError) {
        if isListening { return }
        setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, 1)
        guard Glibc.listen(descriptor, Self.backlog) == 0 else {
            defer { setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, 0) }
            throw failure(errno)
        }
        isListening = true
        wake(when: .readable)
    }

    /// Accepts some connections. If there are more, the socket is ready again in the next turn.
    override func ready() {
        for _ in 0..<loop.limits.turnAcceptsMax {
            if loop.awaitsBorrowedFile() { return }
            switch accept() {
            case .nobody: return
            case .exhausted: return pause()
            case .client(let accepted, let client, let evhttp):
                if let onAccept {
                    onAccept(accepted, client)
                } else {
                    loop.accepted(accepted, by: self, from: client, evhttp)
                }
            }
        }
    }

    private func accept() -> Arrival {
        let evhttp = onAccept == nil ? loop.evhttp : nil
        if let evhttp, evhttp.hasRoom { return evhttp.accept(from: self) }
        var (accepted, code): (Int32, Int32) = (-1, 0)
        let client = unsafe SocketAddress.written {
            (accepted, code) = unsafe (accept4(descriptor, $0, $1, O_NONBLOCK | O_CLOEXEC), errno)
            return accepted
        }
        guard let client else { return Self.isExhausted(code) ? .exhausted : .nobody }
        evhttp?.reportFullShare()
        return .client(accepted, client, nil)
    }

    /// Whether this errno of `accept` means that descriptors or memory have run out.
    static func isExhausted(_ code: Int32) -> Bool {
        [EMFILE, ENFILE, ENOMEM, ENOBUFS].contains(code)
    }

    /// Without a pause the loop would spin until descriptors or memory are back.
    private func pause() {
        loop.statistics.pausesWithoutDescriptors += 1
        LoopLog.limitReached("no more files can be opened (ulimit -n)", by: loop.shares.most?.key)
        wake(when: [])
        timeLimit = .until(loop.monotonicNanoseconds + Self.pauseNanoseconds)
    }

    override func timedOut() {
        timeLimit = .none
        wake(when: .readable)
    }
}

extension EventLoop {
    /// Opens the listeners that are not open yet. Returns whether all are open then.
    func openListeners() -> Bool {
        var areOpen = true
        for listener in listeners {
            do throws(LoopError) {
                try listener.listen()
            } catch {
                areOpen = false
                statistics.listenersNotOpened += 1
                LoopLog.write(.error, "\(error)")
            }
        }
        return areOpen
    }
}
