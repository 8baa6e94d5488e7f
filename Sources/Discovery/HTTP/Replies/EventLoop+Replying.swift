/// The methods with which a delegate answers the request of a ticket, or asks about it.
extension EventLoop {
    /// Answers with a copy of `bytes`. A stale ticket, or one of another loop, is counted and
    /// otherwise ignored. Loop thread only; every method of the delegate may call it.
    package func reply(_ ticket: Ticket, _ head: ReplyHead, _ bytes: Span<UInt8>) {
        if replyBatch.isOpen { return batch(ticket, head, bytes) }
        askingConnection(ticket)?.reply(head, bytes)
    }

    /// Answers with `body` by reference: clients that read slowly keep no copies of it.
    /// A large body is sent in the turns of `flow`, by default that of the client's address.
    package func reply(
        _ ticket: Ticket, _ head: ReplyHead, _ body: SharedBody,
        in flow: @autoclosure () -> Flow? = nil
    ) {
        // The queue may hold thousands of small lists, so their bytes count for the turn too.
        if body.count > Self.smallReplyBytesMax || sends.isServing {
            return reply(ticket, head, charging: body, flow())
        }
        if replyBatch.isOpen { return batch(ticket, head, body) }
        askingConnection(ticket)?.reply(head, body)
    }

    private func reply(
        _ ticket: Ticket, _ head: ReplyHead, charging body: SharedBody, _ flow: Flow?
    ) {
        guard let connection = askingConnection(ticket) else { return }
        guard sendsAtOnce(body) else {
            return whenSending(in: flow ?? Flow(connection.source)) { [self] in
                reply(ticket, head, charging: body, flow)
            }
        }
        connection.reply(head, body)
        connection.unsent?.flow = flow
        sends.charge(connection, offeredCount: body.count)
    }

    /// Returns the connection whose unanswered request the ticket names. If there is none, counts a
    /// stale reply.
    func askingConnection(_ ticket: Ticket) -> Connection? {
        preconditionOnLoop()
        let connection = connection(of: ticket)
        if connection == nil { statistics.staleReplies &+= 1 }
        return connection
    }

    /// Tells the loop how much memory the delegate keeps for a request until it is answered. When
    /// memory runs out, this counts in the choice of the connections to close.
    package func setDelegateMemory(_ byteCount: Int, for ticket: Ticket) {
        connection(of: ticket)?.delegateCount = byteCount
    }

    /// Gives the request to the delegate again after about a second, with another ticket. Call this
    /// only in `LoopDelegate.received`, and then do nothing else with the request.
    package func postpone(_ ticket: Ticket) { connection(of: ticket)?.postpone() }

    /// The address that the unanswered request comes from; nil if its client has gone.
    package func source(of ticket: Ticket) -> SourceAddress? { connection(of: ticket)?.source }

    private func connection(of ticket: Ticket) -> Connection? {
        guard ticket.loop == index, connections.indices.contains(ticket.slot),
            let connection = connections[ticket.slot], connection.number == ticket.number,
            connection.isAsked
        else { return nil }
        return connection
    }

    /// Ends a write that has not begun if its client has closed at least its sending side. Nothing
    /// else would end it then. Returns whether the request is over. Makes a system call.
    package func dropIfHungUp(_ ticket: Ticket) -> Bool {
        guard let connection = connection(of: ticket) else { return true }
        if connection.hasHungUp { connection.dropLateWrite() }
        return connection.state == .closed
    }
}
