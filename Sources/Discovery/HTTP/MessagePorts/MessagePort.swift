internal import CLibevent
internal import Glibc

/// A port for short questions: one in each UDP datagram, or over TCP behind two bytes of length, as
/// DNS has them. The socket itself is the one for UDP. First loop only.
@safe final class MessagePort: Socket {
    /// Further datagrams wait for the next turn, so that renewals get in between.
    private static let turnDatagramsMax = 64
    /// For one more, the connection that has been quiet for the longest time is closed.
    static let connectionsMax = 128
    /// A port that the system has chosen for TCP may be taken for UDP.
    private static let attemptsMax = 20

    private let listener: Listener
    private var connections: [MessageConnection] = []

    var port: UInt16 { listener.port }

    static func open(_ loop: EventLoop, _ configuration: ListenerConfiguration, position: Int)
        throws(LoopError) -> MessagePort
    {
        var code: Int32 = 0
        for _ in 0..<(configuration.port == 0 ? attemptsMax : 1) {
            let listener = try Listener(loop, configuration, position: position)
            let port = MessagePort(loop, listener)
            code = port.bind(to: listener.host)
            if code == 0 { return try port.listening() }
            port.close()
        }
        throw LoopError(
            "listen on \(configuration.host) UDP port \(configuration.port)", errno: code)
    }

    private init(_ loop: EventLoop, _ listener: Listener) {
        self.listener = listener
        super.init(loop)
    }

    /// Returns an errno, or 0.
    private func bind(to host: String) -> Int32 {
        guard let address = SocketAddress.literal(host, port: port) else { return EINVAL }
        let descriptor = socket(
            address.family, Int32(SOCK_DGRAM.rawValue) | O_NONBLOCK | O_CLOEXEC, 0)
        if descriptor < 0 { return errno }
        open(descriptor, wakingWhen: .readable)
        if address.family == AF_INET {
            setOption(descriptor, Int32(IPPROTO_IP), IP_PKTINFO, 1)
        } else {
            setOption(descriptor, Int32(IPPROTO_IPV6), IPV6_RECVPKTINFO, 1)
            setOption(descriptor, Int32(IPPROTO_IPV6), IPV6_V6ONLY, 0)
        }
        // Room for the datagrams that arrive during a long turn.
        setOption(descriptor, SOL_SOCKET, SO_RCVBUF, 1 << 20)
        return unsafe address.read { unsafe Glibc.bind(descriptor, $0, $1) } ? 0 : errno
    }

    private func listening() throws(LoopError) -> MessagePort {
        listener.onAccept = { [unowned self] in accept($0, from: $1) }
        do throws(LoopError) {
            try listener.listen()
        } catch {
            close()
            throw error
        }
        return self
    }

    func close() {
        for connection in connections { connection.close() }
        listener.release()
        release()
    }

    override func ready() {
        let inbox = unsafe loop.inbox
        for _ in 0..<Self.turnDatagramsMax {
            var ends = discovery_datagram_ends()
            let count = unsafe discovery_receive_datagram(
                descriptor, inbox.baseAddress, inbox.count, &ends)
            if count < 0 { return }
            let sender = MessageSender(SocketAddress(ends.sender), .datagram(self, ends))
            loop.delegate?.received(unsafe inbox.span.extracting(..<count), from: sender)
        }
    }

    private func accept(_ descriptor: Int32, from client: SocketAddress) {
        if connections.count == Self.connectionsMax {
            connections.min { $0.lastUse < $1.lastUse }?.close()
        }
        connections.append(MessageConnection(loop, descriptor, from: client, at: self))
    }

    func closed(_ connection: MessageConnection) { connections.removeAll { $0 === connection } }
}

/// Where a message came from, and where its response goes.
package struct MessageSender {
    enum Way {
        case datagram(MessagePort, discovery_datagram_ends)
        case stream(MessageConnection)
    }

    private let client: SocketAddress
    fileprivate let way: Way

    init(_ client: SocketAddress, _ way: Way) { (self.client, self.way) = (client, way) }

    package var isStream: Bool { if case .stream = way { true } else { false } }
    package var source: SourceAddress { client.source }
    /// An IP literal.
    package var address: String { client.host }
}

extension EventLoop {
    /// `bytes`: at most 65,535. A datagram that the socket does not take is lost, as any may be.
    package func reply(to sender: MessageSender, _ bytes: [UInt8]) {
        switch sender.way {
        case .datagram(let port, let ends):
            if port.descriptor < 0 { return }
            _ = unsafe discovery_send_datagram(port.descriptor, bytes, bytes.count, ends)
        case .stream(let connection): connection.reply(bytes)
        }
    }

    /// Sends no response. A connection is closed.
    package func ignore(_ sender: MessageSender) {
        if case .stream(let connection) = sender.way { connection.close() }
    }
}
