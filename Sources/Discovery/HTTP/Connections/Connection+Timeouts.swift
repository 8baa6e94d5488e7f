/// How long a client may take in each state of its connection, and what happens when it takes
/// longer. `HTTPLimits` has the numbers.
extension Connection {
    /// Starts the time for the head of a request, or for its body. Further bytes do not renew it.
    func startRequestTimeout() {
        allow(seconds: isInBody ? loop.limits.bodySecondsMax : loop.limits.headSecondsMax)
    }

    /// Starts the time in which the client has to take more of its reply.
    func startReplyTimeout() {
        unsent?.takenCount = 0
        allow(seconds: loop.limits.writeSecondsMax)
    }

    func timeoutExpired() {
        switch state {
        // The idle timer has run since the socket's last event, but the time counts from the reply.
        case .reading where timeLimit == .idle:
            timeLimit = .until(lastReply + UInt64(loop.limits.idleSecondsMax) * 1_000_000_000)
            // libevent drops a pending `wakeSoon` when the timer expires.
            if !ahead.isEmpty { wakeSoon() }
        case .reading where isIdle, .lingering: close()
        case .reading: refuse(isInBody ? .bodyNotInTime : .headNotInTime)
        // A client that has made room waits for the server, unless the server needs the memory.
        case .writing where unsent?.isQueued == true && !loop.memory.isTight: startReplyTimeout()
        case .writing:
            let bytesMin = loop.memory.isTight ? loop.limits.replyBytesMin : 1
            if unsent?.takenCount ?? 0 >= bytesMin { return startReplyTimeout() }
            loop.statistics.slowReadersClosed &+= 1
            LoopLog.limitReached("a reply is read too slowly", by: source)
            close()
        case .postponed: parseOrQueue()
        case .multiplexed: streams?.review()
        // The client waits for the server.
        case .queued, .answering, .parked, .closed: break
        }
    }
}
