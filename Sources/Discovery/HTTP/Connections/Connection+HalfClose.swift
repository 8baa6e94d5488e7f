/// What becomes of an unanswered request when its client closes its sending side.
///
/// A server cannot tell a client that only sends no more, as `nc -N` does, from one that has gone.
///
/// | the request | becomes of it | because |
/// |---|---|---|
/// | a write that has begun | it is answered | it takes effect anyway |
/// | a write that still waits | 503 | a late registration could bring a dead provider back |
/// | a read | the connection is closed | an abandoned poll must keep nothing |
extension Connection {
    /// The client sends nothing more. `isOrderly` is false after a reset or an error of TLS.
    func inputEnded(isOrderly: Bool) {
        isEndedByClient = true
        // The socket would be readable in every turn.
        if isOrderly, state == .parked, isWrite { return wake(when: []) }
        // The delegate has not taken a waiting request yet, so only the method tells.
        let isRead = replyOptions.method == .get || replyOptions.method == .head
        if isOrderly, isWaiting, !isRead { return dropLateWrite() }
        if let reason = tls?.refusalOfClient { LoopLog.write(.refusal(of: source), reason) }
        close()
    }

    /// Ends a write that has not begun, and says so in case the client still listens.
    func dropLateWrite() {
        isEndedByClient = true
        giveUp("the request had to wait, and its client has closed its sending side meanwhile")
    }
}
