internal import CLibevent
internal import Glibc

@usableFromInline
package enum Method: String, Sendable {
    case get
    case post
    case put
    case delete
    case head
    case other
}

/// A whole request during `LoopDelegate.received`. Move-only and borrowed, so it cannot be kept.
///
/// Loop thread only. The spans are valid only in their closures.
@safe package struct Request: ~Copyable {
    /// The request as it came over the wire.
    @safe struct Message {
        var head = unsafe UnsafeRawBufferPointer(start: nil, count: 0)
        var index = FieldIndex()
        /// Nil for chunks, which evhttp has joined.
        var body: UnsafeRawBufferPointer?
    }

    package let ticket: Ticket
    package let method: Method
    /// Position of the listener in `LoopConfiguration.listeners`.
    package let listener: Int
    /// Whether the delegate has postponed the request before.
    package let wasPostponed: Bool
    private let connection: Connection
    private let request: OpaquePointer
    private let message: Message
    private let target: UnsafeRawBufferPointer
    private let pathCount: Int
    /// The client behind a trusted proxy.
    private var forwarded: TrustedProxies.Client?

    /// Borrows `request`, which evhttp owns, and the bytes of `message`.
    init(
        _ request: OpaquePointer, _ message: Message, on connection: Connection,
        wasPostponed: Bool
    ) {
        self.wasPostponed = wasPostponed
        self.connection = connection
        self.message = message
        ticket = connection.ticket
        listener = connection.listener.position
        unsafe self.request = request
        guard let text = unsafe evhttp_request_get_uri(request) else {
            // evhttp answers a request without a URI itself (http.c, evhttp_handle_request).
            preconditionFailure("libevent passed a request without a URI")
        }
        pathCount = unsafe strcspn(text, "?#")
        unsafe target = UnsafeRawBufferPointer(start: text, count: strcspn(text, "#"))
        method =
            switch unsafe evhttp_request_get_command(request).rawValue {
            case EVHTTP_REQ_GET.rawValue: .get
            case EVHTTP_REQ_POST.rawValue: .post
            case EVHTTP_REQ_PUT.rawValue: .put
            case EVHTTP_REQ_DELETE.rawValue: .delete
            case EVHTTP_REQ_HEAD.rawValue: .head
            default: .other
            }
        if let proxies = connection.proxies {
            forwarded = proxies.client(in: unsafe message.head.bindMemory(to: UInt8.self).span)
        }
    }

    /// Lends the path and the query, not decoded and without the fragment. The query is empty both
    /// if there is none and if nothing follows the `?`.
    package func withTarget<Value, Failure: Error>(
        _ read: (_ path: Span<UInt8>, _ query: Span<UInt8>) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let bytes = unsafe target.bindMemory(to: UInt8.self).span
        return try read(
            bytes.extracting(..<pathCount), bytes.extracting(droppingFirst: pathCount + 1))
    }

    /// Lends the body, empty if there is none. Chunks are already joined.
    package func withBody<Value, Failure: Error>(
        _ read: (Span<UInt8>) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let bytes = unsafe (message.body ?? joinedChunks).bindMemory(to: UInt8.self)
        return try unsafe read(bytes.span)
    }

    private var joinedChunks: UnsafeRawBufferPointer {
        let buffer = unsafe evhttp_request_get_input_buffer(request)
        let count = unsafe evbuffer_get_length(buffer)
        return unsafe UnsafeRawBufferPointer(start: evbuffer_pullup(buffer, -1), count: count)
    }

    /// Lends the value of the first header of that name, without the white space around it; nil if
    /// there is none. The case of the name does not matter.
    package func withHeader<Value, Failure: Error>(
        _ name: StaticString, _ read: (Span<UInt8>?) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let bytes = unsafe message.head.bindMemory(to: UInt8.self).span
        guard let start = message.index.start(of: name),
            let range = FieldLine.value(of: name, in: bytes, from: start)
        else { return try read(nil) }
        return try read(bytes.extracting(range))
    }

    /// A copy of all headers, in their order.
    package var allHeaders: [(name: String, value: String)] {
        let bytes = unsafe message.head.bindMemory(to: UInt8.self).span
        return FieldLine.all(in: bytes)
    }

    /// The client's address as a literal, without the port.
    package var remoteAddress: String { forwarded?.address.host ?? connection.remoteAddress }

    /// Whether a trusted proxy has named the client.
    package var isForwarded: Bool { forwarded != nil }

    package var source: SourceAddress { forwarded?.address.source ?? connection.source }

    /// The client's whole IPv6 address, or its IPv4 address mapped to one.
    package var clientBits: (high: UInt64, low: UInt64) {
        forwarded?.address.bits ?? connection.clientBits
    }

    /// Asks for `LoopDelegate.connectionEnded`, and returns the number that it will be called with:
    /// never 0, the same for all requests of the connection, and used again only after 16 million
    /// other connections of the loop.
    package func watchConnection() -> UInt32 { connection.watch() }

    /// Whether the client has shown a certificate for this name, and it was checked.
    package func isCertified(for name: String) -> Bool {
        connection.tls?.isCertified(for: name) ?? false
    }
}
