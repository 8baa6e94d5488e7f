internal import CLibevent
internal import Glibc
internal import Synchronization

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
                if errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == ENOBUFS {
                    pause()
                }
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

/// How many connections all loops of a group have open. They share the limit, because the kernel
/// spreads new connections over the loops without regard to which of them has room.
final class ConnectionCount: Sendable {
    private let count = Atomic<Int>(0)

    var value: Int { count.load(ordering: .relaxed) }
    func add(_ difference: Int) { count.wrappingAdd(difference, ordering: .relaxed) }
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

    func accepted(_ descriptor: Int32, by listener: Listener, from source: SourceAddress) {
        precondition(
            (0...Ticket.descriptorMax).contains(descriptor), "descriptor out of a ticket's range")
        let connection = Connection(self, by: listener, from: source)
        while connections.count <= Int(descriptor) { connections.append(nil) }
        assert(connections[Int(descriptor)] == nil, "two connections on one descriptor")
        connections[Int(descriptor)] = connection
        statistics.connectionsAccepted += 1
        statistics.connectionsOpen += 1
        if listener.isReserved {
            reservedCount += 1
        } else {
            connectionCount.add(1)
            shares.counts[source, default: 0] += 1
        }
        guard connection.open(descriptor, wakingWhen: .readable) else { return connection.close() }
        if let certificate = listener.certificate, !connection.startTLS(certificate) {
            return connection.close()
        }
        connection.allow(seconds: limits.headSecondsMax)
        if listener.isReserved {
            boundReserved(besides: connection)
        } else if connectionCount.value > limits.connectionsMax {
            makeRoom(for: connection)
        }
    }

    /// Forgets a connection that is about to close. `wasAsked`: it has an unanswered request.
    func closed(_ connection: Connection, wasAsked: Bool) {
        connections[Int(connection.descriptor)] = nil
        statistics.connectionsClosed += 1
        statistics.connectionsOpen -= 1
        if connection.isReserved {
            reservedCount -= 1
        } else {
            connectionCount.add(-1)
            let count = (shares.counts[connection.source] ?? 1) - 1
            shares.counts[connection.source] = count > 0 ? count : nil
        }
        guard wasAsked else { return }
        statistics.hangUps += 1
        tellLeft(connection.ticket)
    }
}
