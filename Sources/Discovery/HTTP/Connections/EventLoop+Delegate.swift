internal import CLibevent
internal import Glibc

/// Requests on their way from connections to the loop's delegate, and replies on their way back.
extension EventLoop {
    // MARK: Requests

    func received(_ request: borrowing Request, from connection: Connection) {
        turnRequests.append(connection)
        if isStopping {
            refuse(connection, Self.stoppingText)
            return
        }
        // Clients that pipeline could otherwise keep the turn from ending, and with it the replies
        // to all others. libevent 2.1.12 leaves its loop after this callback, and other active
        // events stay active for the next turn (event.c, event_process_active_single_queue).
        if turnRequests.count >= limits.turnRequestsMax {
            unsafe event_base_loopbreak(base.pointer)
        }
        delegate?.received(request)
    }

    /// Parks the requests of this turn that are still unanswered.
    func parkTurnRequests() {
        for connection in turnRequests where connection.state == .answering { connection.park() }
        turnRequests.removeAll(keepingCapacity: true)
    }

    func tellLeft(_ ticket: Ticket) { later { self.delegate?.clientLeft(ticket) } }

    // MARK: Replies

    /// Answers with a copy of `bytes`. A stale ticket, or one of another loop, is counted and
    /// otherwise ignored. Loop thread only; every method of the delegate may call it.
    package func reply(_ ticket: Ticket, _ head: ReplyHead, _ bytes: Span<UInt8>) {
        askingConnection(ticket)?.reply(head, bytes)
    }

    /// Answers with `body` by reference: clients that read slowly keep no copies of it.
    package func reply(_ ticket: Ticket, _ head: ReplyHead, _ body: SharedBody) {
        askingConnection(ticket)?.reply(head, body)
    }

    /// Returns the connection whose unanswered request the ticket names. If there is none, counts a
    /// stale reply.
    private func askingConnection(_ ticket: Ticket) -> Connection? {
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

    /// Gives the request to the delegate again soon after this time, with another ticket. Call this
    /// only in `LoopDelegate.received`, and then do nothing else with the request.
    package func postpone(_ ticket: Ticket, seconds: Int) {
        connection(of: ticket)?.postpone(seconds: seconds)
    }

    /// The address that the unanswered request comes from; nil if its client has gone.
    package func source(of ticket: Ticket) -> SourceAddress? { connection(of: ticket)?.source }

    private func connection(of ticket: Ticket) -> Connection? {
        guard ticket.loop == index, connections.indices.contains(ticket.descriptor),
            let connection = connections[ticket.descriptor], connection.number == ticket.number,
            connection.isAsked
        else { return nil }
        return connection
    }

    /// Whether the client of the request has gone; see `Socket.hasHungUp`.
    package func hasHungUp(_ ticket: Ticket) -> Bool { connection(of: ticket)?.hasHungUp ?? true }

    /// Answers with 503 and `text`, and closes the connection.
    func refuse(_ connection: Connection, _ text: [UInt8]) {
        connection.reply(Self.refusingHead, text.span)
    }

    static let refusingHead = ReplyHead(
        status: 503, reason: "Service Unavailable", contentType: "text/plain; charset=utf-8",
        closes: true)
    static let stoppingText = Array(
        "503 Service Unavailable: the server is stopping".utf8)
}
