/// Ends the connections for which the node has no room or no time.
extension Connection {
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
