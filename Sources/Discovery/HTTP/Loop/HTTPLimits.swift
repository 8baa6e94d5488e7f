/// The limits of a loop.
package struct HTTPLimits: Sendable, Equatable {
    /// Open connections of all loops together. For one more, the source with the most connections
    /// loses one; see `EventLoop.makeRoom`.
    package var connectionsMax = 20_000
    /// Open connections of each loop to reserved listeners, which do not count above. For one more,
    /// the one that has been idle for the longest time is closed.
    package var reservedConnectionsMax = 32
    /// A source with at most this share of the connections loses only idle ones, however many
    /// clients wait for a connection.
    package var sourcePercentMax = 25
    /// Bytes of a request line and headers together, and of trailers. Over it: 400 and close.
    package var headBytesMax = 64 * 1024
    /// Bytes of a request body without its framing. Over it: 413 and close.
    package var bodyBytesMax = 256 * 1024
    /// From a head's first byte (or from accept) to its last. Over it: 400 and close, or only close
    /// if no byte has arrived. With TLS the time begins anew when the handshake does.
    package var headSecondsMax = 10
    /// From the end of a head to the last byte of its body. Over it: 400 and close.
    package var bodySecondsMax = 30
    /// A connection is closed after this time without a request.
    package var idleSecondsMax = 75
    /// A client must take more of its reply within this time. While memory is tight it must take
    /// the rest or `replyBytesMin`: a slow reader keeps a large reply in memory.
    package var writeSecondsMax = 30
    package var replyBytesMin = 8 << 20
    /// Requests taken in one turn; the others that are ready wait for the next one.
    package var turnRequestsMax = 512
    /// A turn is full after so many bytes, read or parsed: some milliseconds. Then only cheap
    /// requests are taken at once; see `EventLoop.admits`.
    package var turnWorkMax = 512 * 1024
    /// A request with more bytes waits in a queue. Each turn takes about `turnBytesMax` out of it.
    /// The two limits are in units of `MessageHead.weight`.
    package var smallBytesMax = 4 * 1024
    package var turnBytesMax = 64 * 1024
    /// Bytes of large replies and of streams that one turn writes: some milliseconds. The rest
    /// waits in the `SendQueue`, and the next turn follows without a pause.
    package var turnSentBytesMax = 2 << 20
    /// Connections accepted in one turn.
    package var turnAcceptsMax = 256
    /// Bytes read ahead while a request is held. Over it the socket is not read until the reply is
    /// sent, so a hang-up is not noticed before then.
    package var pipelinedBytesMax = 16 * 1024
    /// After the answer to a malformed request, the connection is still read for this time and up
    /// to `lingerBytesMax`. Closing it at once could cause a reset, which destroys the answer.
    package var lingerSecondsMax = 2
    package var lingerBytesMax = 256 * 1024
    /// At `stop`, replies have this time to be sent before their connections are closed.
    package var stopSecondsMax = 2

    /// A connection for calls is closed after this time without one.
    package var callIdleSeconds = 120
    /// How long one address of a host may take to accept a connection.
    package var dialMilliseconds = 2000

    package init() {}
}
