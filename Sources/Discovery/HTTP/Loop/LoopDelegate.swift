/// Handles the requests of one loop. Created in the loop's thread by the factory of
/// `LoopGroup.start`, and only called from that thread.
package protocol LoopDelegate: AnyObject {
    /// A whole request has arrived. It is valid only during this call, so decode what is needed.
    /// Answer it with `EventLoop.reply`: at once, in `turnEnded`, or at any later time by its
    /// ticket.
    func received(_ request: borrowing Request)

    /// A message has arrived on a port that `takesMessages`. Give the sender to `EventLoop.reply`
    /// or `EventLoop.ignore` before this turn ends.
    func received(_ message: Span<UInt8>, from sender: MessageSender)

    /// Whether the listener at this position takes HTTP/2. By default none does.
    func servesStreams(on listener: Int) -> Bool

    /// Whether a new connection with HTTP/2 is closed before its handshake. By default none is.
    func turnsAway(_ source: SourceAddress) -> Bool

    /// A client has begun a gRPC call. Give the stream a handler, or finish it.
    func opened(_ stream: GRPCStream, _ head: GRPCHead)

    /// The client of an unanswered request hung up, or the loop had to answer the request itself.
    /// The ticket is stale already: replying to it does nothing.
    func clientLeft(_ ticket: Ticket)

    /// A connection has ended that `Request.watchConnection` was called for. `byClient`: the other
    /// side has closed or reset it.
    func connectionEnded(_ id: UInt32, byClient: Bool)

    /// A host has closed an idle connection that was kept open for further calls. The host may have
    /// stopped, or the connection was idle for too long.
    func hostHungUp(_ address: CallAddress)

    /// Called once per turn, after all other methods: run the batch, reply, set the deadline.
    func turnEnded(_ loop: EventLoop)
}

extension LoopDelegate {
    package func servesStreams(on listener: Int) -> Bool { false }
    package func turnsAway(_ source: SourceAddress) -> Bool { false }
    package func opened(_ stream: GRPCStream, _ head: GRPCHead) {}
    package func connectionEnded(_ id: UInt32, byClient: Bool) {}
    package func received(_ message: Span<UInt8>, from sender: MessageSender) {}
}
