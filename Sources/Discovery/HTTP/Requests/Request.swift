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
    package let ticket: Ticket
    /// Position of the listener in `LoopConfiguration.listeners`.
    package let listener: Int
    /// Whether the delegate has postponed the request before.
    package let wasPostponed: Bool
    private let connection: Connection
    private let parsed: ParsedRequest
    /// The client behind a trusted proxy.
    private var forwarded: TrustedProxies.Client?

    init(_ parsed: ParsedRequest, on connection: Connection, wasPostponed: Bool) {
        self.wasPostponed = wasPostponed
        self.connection = connection
        self.parsed = parsed
        ticket = connection.ticket
        listener = connection.listener.position
        if let proxies = connection.proxies { forwarded = proxies.client(of: parsed) }
    }

    package var method: Method { parsed.method }

    var engine: HTTPEngine { parsed.engine }

    /// Lends the path and the query, not decoded and without the fragment. The query is empty both
    /// if there is none and if nothing follows the `?`.
    package func withTarget<Value, Failure: Error>(
        _ read: (_ path: Span<UInt8>, _ query: Span<UInt8>) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let (path, query) = unsafe (parsed.path, parsed.query)
        return try unsafe read(path.span, query.span)
    }

    /// Lends the body, empty if there is none. Chunks are already joined.
    package func withBody<Value, Failure: Error>(
        _ read: (Span<UInt8>) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        let bytes = unsafe parsed.body
        return try unsafe read(bytes.span)
    }

    /// Lends the value of the first header of that name, without the white space around it; nil if
    /// there is none. The case of the name does not matter.
    package func withHeader<Value, Failure: Error>(
        _ name: StaticString, _ read: (Span<UInt8>?) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        guard let value = unsafe parsed.header(name) else { return try read(nil) }
        return try unsafe read(value.span)
    }

    func forEachHeader(_ use: (_ name: Span<UInt8>, _ value: Span<UInt8>) -> Void) {
        parsed.forEachHeader(use)
    }

    /// A copy of all headers, in their order.
    package var allHeaders: Headers {
        var fields: [Headers.Field] = []
        fields.reserveCapacity(FieldLine.usualHeaderCount)
        forEachHeader { fields.append((FieldLine.text($0), FieldLine.text($1))) }
        return Headers(fields)
    }

    /// The client's address as a literal, without the port.
    package var remoteAddress: String { forwarded?.address.host ?? connection.remoteAddress }

    /// Whether a trusted proxy has named the client.
    package var isForwarded: Bool { forwarded != nil }

    /// Whether the sender may name a client.
    package var isFromTrustedProxy: Bool { connection.proxies != nil }

    package var source: SourceAddress { forwarded?.address.source ?? connection.source }

    /// The client's whole IPv6 address, or its IPv4 address mapped to one.
    package var clientBits: (high: UInt64, low: UInt64) {
        forwarded?.address.bits ?? connection.clientBits
    }

    /// Keeps the request until its reply, even if the client closes its sending side.
    package func markAsWrite() { connection.isWrite = true }

    /// Asks for `LoopDelegate.connectionEnded`, and returns the number that it will be called with:
    /// never 0, the same for all requests of the connection, and used again only after 16 million
    /// other connections of the loop.
    package func watchConnection() -> UInt32 { connection.watch() }

    /// Whether the client has shown a certificate for this name, and it was checked.
    package func isCertified(for name: String) -> Bool {
        connection.tls?.isCertified(for: name) ?? false
    }
}
