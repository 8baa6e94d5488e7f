internal import CLibevent
internal import Glibc

/// Parses the requests of all connections of a loop with evhttp, one at a time.
///
/// Why evhttp does not read the sockets: as the owner of a connection it makes seven system calls
/// per request where two are enough, keeps 2.7 KB for a request that waits, and does not notice if
/// the client hangs up meanwhile. So a `Connection` owns its socket, and evhttp sees only messages
/// that the `FrameGuard` has let pass.
///
/// How it is given messages: evhttp parses only on connections that it has accepted itself. So
/// `open` lets it accept one from this process, and takes the descriptor out of that connection's
/// buffers. From then on only `parse` puts bytes into them. The parser has an event base of its
/// own, which runs only in `open`, so evhttp does nothing by itself.
///
/// The traps (libevent 2.1.12, http.c):
///
/// 1. evhttp goes on to the next message by itself, even if that is from another connection. So it
///    is given one at a time.
/// 2. `evhttp_send_reply_end` without a reply ends a request and awaits the next one. After a
///    chunked request it writes a last chunk first, which is thrown away.
/// 3. evhttp closes its connection after a request that asks for it, in a trailer too, and after
///    HTTP/1.0. So the first line always says HTTP/1.1, and all headers are removed at the end.
/// 4. evhttp allocates four times for each header, and copies the body. Therefore it is given only
///    what has to be decoded: the request line, and chunks. `Request` finds the headers and a plain
///    body in the message.
/// 5. evhttp refuses chunk extensions, and overlooks `chunked` behind a tab. So it is given chunks
///    in their plainest form.
@safe final class EvhttpFeeder {
    private let base: EventBase
    private let http: OpaquePointer
    /// The buffers of evhttp's connection; nil once evhttp has closed it.
    private var buffers: OpaquePointer?
    /// The connection whose message is being parsed, and that message. nil as soon as evhttp has
    /// delivered the request.
    private var client: Connection?
    private var message = Request.Message()

    /// nil if descriptors or memory have run out.
    init?() {
        guard let base = EventBase(), let http = unsafe evhttp_new(base.pointer) else { return nil }
        self.base = base
        unsafe self.http = http
        // All nine methods of evhttp: the frame guard decides.
        unsafe evhttp_set_allowed_methods(http, 0x1FF)
        // Passing `self` unretained is safe: `deinit` frees `http`, which ends its callbacks.
        let context = unsafe Unmanaged.passUnretained(self).toOpaque()
        unsafe evhttp_set_gencb(http, { unsafe EvhttpFeeder.at($1).parsed($0) }, context)
        unsafe evhttp_set_bevcb(http, { unsafe EvhttpFeeder.at($1).makeBuffers() }, context)
        open()
        if unsafe buffers == nil { return nil }
    }

    deinit {
        close()
        unsafe evhttp_free(http)
    }

    private static func at(_ context: UnsafeMutableRawPointer?) -> EvhttpFeeder {
        guard let context = unsafe context else { preconditionFailure("a callback without parser") }
        return unsafe Unmanaged<EvhttpFeeder>.fromOpaque(context).takeUnretainedValue()
    }

    // MARK: The connection of evhttp

    /// Listens on a local socket just long enough for evhttp to accept one connection.
    private func open() {
        let listening = openSocket(family: AF_UNIX)
        let calling = openSocket(family: AF_UNIX)
        defer { Glibc.close(calling) }
        // If only the family is given, the system chooses a name of six bytes (unix(7), autobind).
        var name = sockaddr(sa_family: sa_family_t(AF_UNIX), sa_data: sockaddr().sa_data)
        var size = socklen_t(MemoryLayout<sockaddr>.size)
        guard unsafe bind(listening, &name, socklen_t(MemoryLayout<sa_family_t>.size)) == 0,
            listen(listening, 1) == 0, unsafe getsockname(listening, &name, &size) == 0,
            unsafe connect(calling, &name, size) == 0,
            let acceptor = unsafe evhttp_accept_socket_with_handle(http, listening)
        else {
            Glibc.close(listening)
            return
        }
        unsafe event_base_loop(base.pointer, EVLOOP_ONCE)
        // Closes `listening`.
        unsafe evhttp_del_accept_socket(http, acceptor)
        guard let connection = unsafe connection else { return }
        unsafe bufferevent_setfd(buffers, -1)
        unsafe evhttp_connection_set_closecb(
            connection, { unsafe EvhttpFeeder.at($1).buffers = nil },
            Unmanaged.passUnretained(self).toOpaque())
    }

    private func close() {
        guard let connection = unsafe connection else { return }
        unsafe evhttp_connection_set_closecb(connection, nil, nil)
        unsafe evhttp_connection_free(connection)
        unsafe buffers = nil
    }

    private func makeBuffers() -> OpaquePointer? {
        unsafe buffers = bufferevent_socket_new(base.pointer, -1, 0)
        return unsafe buffers
    }

    /// evhttp has made its connection the context of the callbacks of `buffers`.
    private var connection: OpaquePointer? {
        guard let buffers = unsafe buffers else { return nil }
        var context: UnsafeMutableRawPointer?
        unsafe bufferevent_getcb(buffers, nil, nil, nil, &context)
        return OpaquePointer(context)
    }

    // MARK: Messages

    /// Calls `Connection.received` with the request, which is valid only during that call. False if
    /// evhttp refuses what the frame guard has let pass, which is not expected.
    func parse(_ message: Span<UInt8>, _ head: MessageHead, from connection: Connection) -> Bool {
        if unsafe buffers == nil { open() }
        guard let buffers = unsafe buffers else { return false }
        client = connection
        unsafe Self.add(message, head, to: bufferevent_get_input(buffers))
        unsafe message.withUnsafeBytes {
            self.message = unsafe Request.Message(
                head: .init(rebasing: $0[..<head.count]), index: head.fields,
                body: head.isChunked ? nil : UnsafeRawBufferPointer(rebasing: $0[head.count...]))
            unsafe bufferevent_trigger(buffers, Int16(EV_READ), 0)
        }
        if client.take() == nil { return true }
        // The rest of this message must not become the start of the next one.
        close()
        return false
    }

    /// Adds the request line, and the body if it has chunks.
    private static func add(_ message: Span<UInt8>, _ head: MessageHead, to input: OpaquePointer?) {
        func add(_ bytes: Span<UInt8>) {
            _ = unsafe bytes.withUnsafeBytes {
                unsafe evbuffer_add(input, $0.baseAddress, $0.count)
            }
        }
        func add(_ text: StaticString) {
            _ = unsafe evbuffer_add(input, text.utf8Start, text.utf8CodeUnitCount)
        }
        let isRooted = !head.path.isEmpty && message[head.path.lowerBound] == UInt8(ascii: "/")
        if isRooted, head.isHTTP11, head.path.lowerBound == head.methodCount {
            add(message.extracting(..<(head.path.upperBound + " HTTP/1.1\r\n".utf8.count)))
        } else {
            add(message.extracting(..<head.methodCount))
            if !isRooted { add("/") }
            add(message.extracting(head.path))
            add(" HTTP/1.1\r\n")
        }
        guard head.isChunked else { return add("\r\n") }
        add("Transfer-Encoding: chunked\r\n\r\n")
        for piece in Chunks.plainPieces(of: message, from: head.count) {
            add(message.extracting(piece))
        }
    }

    private func parsed(_ request: OpaquePointer?) {
        guard let request = unsafe request, let connection = client.take() else { return }
        unsafe connection.received(request, message)
        unsafe evhttp_clear_headers(evhttp_request_get_input_headers(request))
        unsafe evhttp_send_reply_end(request)
        guard let buffers = unsafe buffers else { return }
        let output = unsafe bufferevent_get_output(buffers)
        let count = unsafe evbuffer_get_length(output)
        if count > 0 {
            unsafe evbuffer_drain(output, count)
            unsafe bufferevent_trigger(buffers, Int16(EV_WRITE), 0)
        }
    }
}
