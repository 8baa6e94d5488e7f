/// Serves one stream. Called on the loop's thread.
package protocol GRPCStreamHandler: AnyObject {
    func received(_ message: Span<UInt8>)

    /// Asked after `GRPCStream.resume` when the client has room, and after each sent message. So
    /// what waits for a slow reader waits here, where a newer message can replace it. Must not call
    /// the stream.
    func nextMessage() -> GRPCMessage?

    /// The stream has ended other than by `GRPCStream.finish`.
    func ended()

    /// The bytes that wait for `nextMessage`. Asked only when memory has run out.
    var unsentCount: Int { get }
}

/// What a client has sent to open a stream.
package struct GRPCHead {
    let fields: [HTTP2Field]

    package var path: String { fields[":path"] ?? "" }

    /// `name`: in lower case.
    package func header(_ name: String) -> String? { fields[name] }
}

/// The server's side of a gRPC call with any number of messages in both directions. Loop thread
/// only. Once the call has ended, no method does anything.
package final class GRPCStream {
    private enum State {
        /// Nothing is sent yet, so a status needs no head before it.
        case new
        case open
        /// The status follows the message that is under way.
        case finishing([HTTP2Field])
        case ended
    }

    /// Indirect, so that only a stream through a proxy has the memory for an address.
    private enum Origin {
        case connection
        indirect case forwarded(TrustedProxies.Client)
    }

    /// Set it in `LoopDelegate.opened`.
    package var handler: (any GRPCStreamHandler)?
    private var server: StreamServer?
    private let connection: Connection
    private let origin: Origin
    private var state = State.new
    private var deframer = GRPCDeframer()
    private var outgoing: UnsentOutput? {
        didSet { server?.streamBytes += (outgoing?.ownCount ?? 0) - (oldValue?.ownCount ?? 0) }
    }
    /// Until when the first message, or the rest of one, has to come; on the steady clock.
    private(set) var inputDeadline: UInt64? {
        didSet { if inputDeadline != nil { server?.needsReview = true } }
    }
    /// Until when the client has to take more of what is there for it.
    private(set) var outputDeadline: UInt64? {
        didSet {
            server?.sendingCount += (outputDeadline == nil ? 0 : 1) - (oldValue == nil ? 0 : 1)
        }
    }
    private let id: Int32

    /// This object, and the library's state of a stream.
    private static let ownBytes = 640
    /// A request of xDS names all that its client follows.
    static let messageBytesMax = 1 << 20
    /// The work of a message besides its bytes.
    private static let messageWork = 256

    init(_ id: Int32, of server: StreamServer, _ head: GRPCHead) {
        (self.id, self.server, connection) = (id, server, server.connection)
        let forwarded: TrustedProxies.Client? = connection.proxies.flatMap { proxies in
            let lines = head.fields.filter { $0.name == "x-forwarded-for" }
            return proxies.client(in: Array(lines.map(\.value).joined(separator: ",").utf8))
        }
        origin = forwarded.map(Origin.forwarded) ?? .connection
        inputDeadline = server.deadline(after: \.bodySecondsMax)
        server.needsReview = true
        server.streamBytes += Self.ownBytes
    }

    private var forwarded: TrustedProxies.Client? {
        if case .forwarded(let client) = origin { client } else { nil }
    }

    /// The handler of some stream of the same connection, which may be this one.
    package var siblingHandler: (any GRPCStreamHandler)? { server?.streams.first?.value.handler }

    /// Position of the listener in `LoopConfiguration.listeners`.
    package var listener: Int { connection.listener.position }
    package var source: SourceAddress { forwarded?.address.source ?? connection.source }
    /// The client's address as a literal, without the port.
    package var remoteAddress: String { forwarded?.address.host ?? connection.remoteAddress }

    /// Whether the client has shown a certificate for this name, and it was checked.
    package func isCertified(for name: String) -> Bool {
        connection.tls?.isCertified(for: name) ?? false
    }

    /// The memory that the handler keeps for the stream, which is charged to the connection.
    package var handlerByteCount = 0 {
        didSet { server?.streamBytes += handlerByteCount - oldValue }
    }

    /// Counts work of the handler towards `HTTPLimits.turnWorkMax`.
    package func charge(work: Int) { connection.loop.turnWork += work }

    /// Says that the handler has a message. The connection's writes count for `flow` from now on.
    package func resume(in flow: Flow? = nil) {
        guard let server else { return }
        if let flow { server.flow = flow }
        switch state {
        case .new:
            state = .open
            server.session.respond(to: id, Self.head, hasBody: true)
        case .open: server.session.resume(id)
        case .finishing, .ended: return
        }
        outputDeadline = outputDeadline ?? server.deadline(after: \.writeSecondsMax)
        server.flushSoon()
    }

    /// Ends the call, and lets go of the handler.
    package func finish(_ status: GRPCStatus) {
        guard let server else { return }
        switch state {
        case .new: server.session.respond(to: id, Self.head + status.trailers, hasBody: false)
        case .open: server.session.resume(id)
        case .finishing, .ended: return
        }
        state = .finishing(status.trailers)
        dropInput()
        outputDeadline = outputDeadline ?? server.deadline(after: \.writeSecondsMax)
        server.flushSoon()
    }

    /// Sends GOAWAY. The connection's calls go on until they end, and new ones need another.
    package func endConnection(_ reason: String) {
        server?.session.goAway(reason, isFault: false)
        server?.flushSoon()
    }

    private static let head = [(":status", "200"), ("content-type", GRPCMessage.contentType)]

    private func dropInput() {
        server?.streamBytes -= deframer.byteCount
        (handler, deframer, inputDeadline, handlerByteCount) = (nil, GRPCDeframer(), nil, 0)
    }

    // MARK: For `StreamServer`

    /// Ends the call for a reason that the handler does not know.
    func abort(_ status: GRPCStatus) {
        handler?.ended()
        finish(status)
    }

    func take(_ data: Span<UInt8>) {
        guard let server, handler != nil else { return }
        server.streamBytes -= deframer.byteCount
        var input = exchange(&deframer, with: GRPCDeframer())
        input.append(data)
        do throws(GRPCStatus) {
            while let handler, let message = try input.next(bytesMax: Self.messageBytesMax) {
                inputDeadline = nil
                charge(work: message.count + Self.messageWork)
                handler.received(message.span)
            }
        } catch {
            abort(error)
        }
        if handler == nil || input.isEmpty { return }
        deframer = input
        server.streamBytes += deframer.byteCount
        inputDeadline = inputDeadline ?? server.deadline(after: \.bodySecondsMax)
    }

    func body() -> HTTP2Session.Body {
        if outgoing?.count ?? 0 == 0 { outgoing = handler?.nextMessage()?.framed }
        if let outgoing {
            outputDeadline = server?.deadline(after: \.writeSecondsMax)
            return .bytes(outgoing)
        }
        if case .finishing(let trailers) = state { return .end(trailers: trailers) }
        outputDeadline = nil
        return .pause
    }

    /// Roughly the shared memory that ending the stream would free.
    var unsentCount: Int { (outgoing?.sharedCount ?? 0) + (handler?.unsentCount ?? 0) }

    /// Called once, when the stream or its connection is gone.
    func close() {
        handler?.ended()
        dropInput()
        (state, outgoing, outputDeadline) = (.ended, nil, nil)
        server?.streamBytes -= Self.ownBytes
        server = nil
    }
}
