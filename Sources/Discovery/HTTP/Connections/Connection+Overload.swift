/// Chooses and ends the connections for which the node has no room or no time.
extension Connection {
    /// Whether nothing is under way on the connection.
    var isIdle: Bool { state == .reading ? partial == nil : streams?.isIdle ?? false }

    /// How many requests the loop has taken since the last one of this connection.
    var age: UInt32 { loop.lastNumber &- number }

    /// Roughly the memory that closing this connection would free.
    var keptCount: Int {
        ownCount + (unsent?.sharedCount ?? 0) + (state == .parked ? delegateCount : 0)
            + (streams?.unsentCount ?? 0)
    }

    /// Answers with 503 and the sentence, and closes.
    func turnAway(_ sentence: String) {
        let text = "503 Service Unavailable: \(sentence)"
        reply(Self.unavailable, text.utf8.span)
    }

    private static let unavailable = ReplyHead(
        status: 503, reason: "Service Unavailable", contentType: "text/plain; charset=utf-8",
        closes: true)

    /// Closes to make room for others. A client that waits for its reply is told why.
    func giveUp(_ sentence: String) {
        if let streams { return streams.hangUp(sentence, isFault: false) }
        if isAsked { tellDelegate() }
        if isAsked || isWaiting { turnAway(sentence) }
        close()
    }

    /// Tells the delegate that the request needs no reply any more.
    func tellDelegate() {
        loop.later { [loop, ticket] in loop.delegate?.clientLeft(ticket) }
    }
}
