/// Handles the requests of one loop. Created in the loop's thread by the factory of
/// `LoopGroup.start`, and only called from that thread.
package protocol LoopDelegate: AnyObject {
    /// A whole request has arrived. It is valid only during this call, so decode what is needed.
    /// Answer it with `EventLoop.reply`: at once, in `turnEnded`, or at any later time by its
    /// ticket.
    func received(_ request: borrowing Request)

    /// The client of an unanswered request hung up, or the loop had to answer the request itself.
    /// The ticket is stale already: replying to it does nothing.
    func clientLeft(_ ticket: Ticket)

    /// A reply posted by another thread is about to be written to a request of this loop.
    func willWriteReply(_ reply: borrowing AddressedReply)

    /// A host has closed an idle connection that was kept open for further calls. The host may have
    /// stopped, or the connection was idle for too long.
    func hostHungUp(_ address: CallAddress)

    /// A message posted with `LoopHandle.post(message:)`.
    func receivedMessage(_ message: any Sendable)

    /// Called once per turn, after all other methods: run the batch, reply, set the deadline.
    func turnEnded(_ loop: EventLoop)
}

/// A reply to a request of any loop.
package struct AddressedReply: Sendable {
    package var ticket: Ticket
    package var head: ReplyHead
    package var body: SharedBody

    package init(ticket: Ticket, head: ReplyHead, body: SharedBody) {
        self.ticket = ticket
        self.head = head
        self.body = body
    }
}
