internal import CLibevent
internal import Glibc

/// evhttp's side of one `Connection`: parses its requests, holds them, and composes their replies.
/// evhttp's buffers have no socket, so bytes enter and leave them only here. Loop thread only.
///
/// ```
///  awaiting ── parse ──▶ pending ── reply ──▶ answered
///     ▲                     │ postponed           │
///     └─────────────────────┴── the next parse ───┘
/// ```
///
/// A request ends only when the next one comes, for three reasons (libevent 2.1.12, http.c). evhttp
/// may close the connection as soon as it takes a reply for written. It ends the process if it
/// reads while a request is pending. And ending a request is work that no woken poll should wait
/// for.
@safe final class EvhttpConnection {
    typealias Buffers = OpaquePointer
    typealias PendingRequest = UnsafeMutablePointer<evhttp_request>

    private let server: EvhttpServer
    private let buffers: Buffers
    /// Nil once the connection is freed, and `buffers` with it.
    private var connection: OpaquePointer?
    /// The latest request. Nil before the first one.
    private var request: PendingRequest?
    /// Whether `request` still awaits its reply.
    private(set) var isPending = false
    /// False once evhttp has refused a message, or its connection is freed.
    private var canParse = true

    /// Takes over a connection that evhttp has just accepted.
    init(owning buffers: Buffers, of server: EvhttpServer) {
        // evhttp has made its connection the context of the buffers' callbacks.
        var context: UnsafeMutableRawPointer?
        unsafe bufferevent_getcb(buffers, nil, nil, nil, &context)
        guard let connection = OpaquePointer(context) else { preconditionFailure("out of memory") }
        self.server = server
        unsafe (self.buffers, self.connection) = (buffers, connection)
        server.count(connections: 1)
        // Passing `self` unretained is safe: the owner calls `close`, which ends the callbacks.
        unsafe evhttp_connection_set_closecb(
            connection, { unsafe evhttpClosed($1) }, Unmanaged.passUnretained(self).toOpaque())
    }

    /// The address that evhttp has accepted the connection from.
    var client: SocketAddress {
        // libevent keeps the address in a sockaddr_in6.
        let address = unsafe UnsafeRawPointer(evhttp_connection_get_addr(connection))
        return SocketAddress(unsafe address?.load(as: sockaddr_in6.self) ?? sockaddr_in6())
    }

    /// Call this before the socket is closed: evhttp shuts down the descriptor that it accepted,
    /// which could otherwise belong to another client by now.
    func close() {
        guard let connection = unsafe connection else { return }
        // The delegate may still be reading the request, so `deinit` frees it.
        if let request = unsafe request { unsafe evhttp_request_own(request) }
        canParse = false
        unsafe evhttp_connection_free(connection)
    }

    /// Also called if evhttp closes by itself, for lack of memory. Then there is no `request`.
    fileprivate func closed() {
        unsafe connection = nil
        isPending = false
        giveUp()
    }

    /// Leaves all further requests to the direct engine. A connection is counted once, and not
    /// after `close`.
    private func giveUp() {
        if canParse { server.onGiveUp() }
        canParse = false
    }

    deinit {
        assert(unsafe connection == nil, "evhttp's connection was not closed")
        if let request = unsafe request { unsafe evhttp_request_free(request) }
        server.count(connections: -1)
    }

    // MARK: Requests

    /// Lets evhttp parse one whole message. The result is valid until `trim`.
    ///
    /// Nil if evhttp refuses what the frame guard has let pass, as a stricter release of libevent
    /// might. Its error page is thrown away, and the direct engine serves the connection.
    func parse(_ message: Span<UInt8>, _ head: MessageHead) -> ParsedRequest? {
        if let former = unsafe request.take() { unsafe discovery_request_end(former) }
        isPending = false
        guard canParse else { return nil }
        if let plain = head.plainForm(of: message) { feed(plain.span) } else { feed(message) }
        guard let parsed = unsafe server.parsed.take() else {
            fail()
            return nil
        }
        unsafe request = parsed
        isPending = true
        return unsafe ParsedRequest(parsed, index: head.fields)
    }

    private func feed(_ message: Span<UInt8>) {
        unsafe Self.add(message, to: bufferevent_get_input(buffers))
        unsafe bufferevent_trigger(buffers, Int16(EV_READ), 0)
    }

    private func fail() {
        giveUp()
        if unsafe connection == nil { return }
        unsafe evbuffer_drain(bufferevent_get_input(buffers), .max)
        unsafe evbuffer_drain(bufferevent_get_output(buffers), .max)
    }

    /// Frees what `parse` has returned. The request stays pending.
    func trim() {
        if let request = unsafe request { unsafe discovery_request_trim(request) }
    }

    // MARK: Replies

    /// Lets evhttp compose the reply to the pending request, and lends its bytes to `use`.
    /// `body` is empty if none is sent, or if the caller sends it behind these bytes.
    func reply<Value>(
        _ head: ReplyHead, _ options: ReplyOptions, date: String, length: Int, body: Span<UInt8>,
        use: (Span<UInt8>) -> Value
    ) -> Value {
        guard isPending, let request = unsafe request else { preconditionFailure("no request") }
        isPending = false
        let headers = unsafe evhttp_request_get_output_headers(request)
        func add(_ name: String, _ value: String) {
            let status = unsafe name.withCString { name in
                unsafe value.withCString { unsafe evhttp_add_header(headers, name, $0) }
            }
            precondition(status == 0, "out of memory")
        }
        add("Date", date)
        if head.hasBody { add("Content-Length", String(length)) }
        if head.varies(length: length) { add("Vary", "Accept-Encoding") }
        if options.closes || options.isHTTP10 {
            add("Connection", options.closes ? "close" : "keep-alive")
        }
        unsafe Self.add(body, to: evhttp_request_get_output_buffer(request))
        unsafe head.reason.withCString {
            unsafe discovery_request_reply(
                request, Int32(head.status), $0, head.text, head.countOfLines)
        }
        let output = unsafe bufferevent_get_output(buffers)
        let count = unsafe evbuffer_get_length(output)
        defer { unsafe evbuffer_drain(output, count) }
        let bytes = unsafe UnsafeBufferPointer(start: evbuffer_pullup(output, -1), count: count)
        return use(unsafe bytes.span)
    }

    private static func add(_ bytes: Span<UInt8>, to buffer: OpaquePointer?) {
        if bytes.isEmpty { return }
        let status = unsafe bytes.withUnsafeBytes {
            unsafe evbuffer_add(buffer, $0.baseAddress, $0.count)
        }
        precondition(status == 0, "out of memory")
    }
}

private func evhttpClosed(_ context: UnsafeMutableRawPointer?) {
    guard let context = unsafe context else { preconditionFailure("a callback without connection") }
    unsafe Unmanaged<EvhttpConnection>.fromOpaque(context).takeUnretainedValue().closed()
}
