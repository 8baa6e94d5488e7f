/// What becomes of an unanswered request when its client closes its sending side.
///
/// A server cannot tell a client that has gone from one that only sends no more, as `nc -N` does.
/// A write is carried out and answered in both cases, because half of it may be done already. A
/// read ends at once, so that an abandoned poll keeps nothing.
extension Connection {
    var outlastsHalfClose: Bool {
        // The delegate has not taken a waiting request yet, so only the method tells.
        if isWaiting { return replyOptions.method != .get && replyOptions.method != .head }
        return state == .parked && loop.delegate?.isWrite(ticket) == true
    }

    /// The client sends nothing more. `isOrderly` is false after a reset or an error of TLS.
    func inputEnded(isOrderly: Bool) {
        guard isOrderly, outlastsHalfClose else {
            if let reason = tls?.refusalOfClient { LoopLog.write(.refusal(of: source), reason) }
            return close(byClient: true)
        }
        isHalfClosed = true
        // The socket would be readable in every turn.
        wake(when: [])
    }
}
