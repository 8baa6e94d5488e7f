internal import CLibevent
internal import Glibc

/// A listening socket: accepts connections, and pauses while descriptors are used up. Loop thread
/// only.
@safe final class Listener: Socket {
    /// Connections that the kernel keeps until they are accepted. It may keep fewer, see
    /// net.core.somaxconn.
    private static let backlog: Int32 = 4096
    private static let pauseNanoseconds: UInt64 = 100_000_000

    /// Position in `LoopConfiguration.listeners`.
    let position: Int
    private let address: SocketAddress
    /// See `ListenerConfiguration.isReserved`.
    let isReserved: Bool
    /// The certificate for new connections; nil: they are not encrypted.
    var certificate: Certificate?
    private var isListening = false

    /// Binds; connections are refused until `listen`.
    init(
        _ loop: EventLoop, _ configuration: ListenerConfiguration, position: Int, isShared: Bool
    ) throws(LoopError) {
        address = try SocketAddress(host: configuration.host, port: configuration.port)
        if loop.index == 0, isShared || configuration.opensLater, address.port != 0 {
            try address.checkFree()
        }
        let descriptor = try address.bind(sharesPort: isShared)
        self.position = position
        isReserved = configuration.isReserved
        certificate = configuration.certificate
        super.init(loop)
        if open(descriptor, wakingWhen: []) { return }
        release()
        throw .outOfMemory
    }

    /// The bound port, also when 0 was configured.
    var port: UInt16 { SocketAddress.port(of: descriptor) ?? address.port }

    /// Starts to accept connections. Idempotent.
    func listen() throws(LoopError) {
        if isListening { return }
        // `SocketAddress.bind` says why the option is off until now.
        SocketAddress.setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, 1)
        guard Glibc.listen(descriptor, Self.backlog) == 0 else {
            defer { SocketAddress.setOption(descriptor, SOL_SOCKET, SO_REUSEADDR, 0) }
            throw address.failure(errno)
        }
        isListening = true
        wake(when: .readable)
    }

    /// Accepts some connections. If there are more, the socket is ready again in the next turn.
    override func ready() {
        for _ in 0..<loop.limits.turnAcceptsMax {
            var client = SocketAddress()
            let accepted = unsafe client.fill {
                unsafe accept4(descriptor, $0, $1, O_NONBLOCK | O_CLOEXEC)
            }
            if accepted < 0 {
                if errno != EAGAIN, errno != EINTR, errno != ECONNABORTED { pause() }
                return
            }
            loop.accepted(accepted, by: self, from: client.source)
        }
    }

    /// Descriptors or memory have run out. Without a pause the loop would spin until they are back.
    private func pause() {
        loop.statistics.pausesWithoutDescriptors += 1
        LimitLog.reached("no more files can be opened (ulimit -n)", by: loop.shares.most?.key)
        wake(when: [])
        timeLimit = .until(loop.monotonicNanoseconds + Self.pauseNanoseconds)
    }

    override func timedOut() {
        timeLimit = .none
        wake(when: .readable)
    }
}
