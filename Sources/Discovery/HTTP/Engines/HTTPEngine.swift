/// What accepts connections, parses requests and composes replies for HTTP/1.
///
/// Sockets, TLS, the `FrameGuard` and all limits are the same for both engines, and so are the
/// bytes that a client gets. The engines part in four places: `Listener.accept`,
/// `Connection.deliver`, `ReplyWriter.send` and `Connection.close`.
package enum HTTPEngine: String, CaseIterable, Sendable {
    /// libevent's HTTP server; see `EvhttpServer` and `EvhttpConnection`.
    case evhttp
    /// The parser of the `FrameGuard`, and the `ReplyWriter`. Never calls evhttp.
    case direct
}

extension Connection {
    /// Parses a message that the `FrameGuard` has let pass, and gives it to the delegate.
    func deliver(_ message: Span<UInt8>, _ head: MessageHead) {
        guard let evhttp, let parsed = evhttp.parse(message, head) else {
            return ParsedRequest.lend(message, head) { received($0) }
        }
        received(parsed)
        evhttp.trim()
    }
}
