/// A TCP connection to a `MessagePort`. It gives the delegate one message in a turn, and the next
/// when the response is sent, so a client that does not read holds one response at most.
@safe final class MessageConnection: Socket {
    static let messageBytesMax = 4_096
    /// For the next whole message, and for taking a response.
    static let secondsMax = 10

    private let client: SocketAddress
    private unowned let port: MessagePort
    private var input: [UInt8] = []
    private var isAsked = false
    /// When it was accepted or last sent a response, on the steady clock.
    private(set) var lastUse: UInt64 = 0

    init(_ loop: EventLoop, _ descriptor: Int32, from client: SocketAddress, at port: MessagePort) {
        (self.client, self.port) = (client, port)
        super.init(loop)
        open(descriptor, wakingWhen: .readable)
        awaitMessage()
    }

    /// The size of the first message in `input` with its two bytes of length; nil without those.
    private var frameLength: Int? { input.count < 2 ? nil : 2 + Int(input[0]) << 8 + Int(input[1]) }
    private var hasMessage: Bool { input.count >= frameLength ?? .max }

    override func ready() {
        if unsent != nil { return continueReply(after: sendUnsent()) }
        if isAsked { return }
        if !hasMessage { read() }
        if frameLength ?? 0 > 2 + Self.messageBytesMax { return close() }
        guard descriptor >= 0, hasMessage, let length = frameLength else { return }
        let message = Array(input[2..<length])
        input.removeFirst(length)
        isAsked = true
        loop.delegate?.received(message.span, from: MessageSender(client, .stream(self)))
    }

    private func read() {
        switch receive(bytesMax: Self.messageBytesMax) {
        case .nothing: break
        case .end: close()
        case .bytes(let count): unsafe input += loop.inbox[..<count]
        }
    }

    func reply(_ bytes: [UInt8]) {
        if descriptor < 0 { return }
        let frame = [UInt8(bytes.count >> 8), UInt8(bytes.count & 0xFF)] + bytes
        allow(seconds: Self.secondsMax)
        continueReply(after: send(frame.span))
    }

    private func continueReply(after sent: Sent) {
        switch sent {
        case .failed: close()
        case .part: wake(when: .writable)
        case .all:
            // A response at once would otherwise let a client fill the turn with its messages.
            loop.later { [self] in if descriptor >= 0 { awaitMessage() } }
        }
    }

    private func awaitMessage() {
        (isAsked, lastUse) = (false, loop.monotonicNanoseconds)
        wake(when: .readable)
        allow(seconds: Self.secondsMax)
        if hasMessage { wakeSoon() }
    }

    override func timedOut() { close() }

    /// Idempotent.
    func close() {
        if descriptor < 0 { return }
        release()
        port.closed(self)
        // The port was its owner, and libevent's callback may still be running.
        loop.later { withExtendedLifetime(self) {} }
    }
}
