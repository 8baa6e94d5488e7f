extension EventLoop {
    static let stoppingSentence = "the server is stopping"

    /// Refuses what is unanswered, waits up to `stopSecondsMax` for replies to be sent, frees all.
    func shutDown() {
        hasStopped = true
        for listener in listeners { listener.release() }
        for port in messagePorts { port.close() }
        (listeners, messagePorts) = ([], [])
        for connection in callPool.all.values { connection.fail(.stopped) }
        for probe in probes.values { probe.finish(.notTried(reason: "the node stops")) }
        for delay in delays.values { delay.cancel() }
        serveSends(workMax: .max)
        runDeferred()
        for case let connection? in connections where connection.isAsked || connection.isWaiting {
            connection.turnAway(Self.stoppingSentence)
        }
        let grace = UInt64(max(0, limits.stopSecondsMax)) * 1_000_000_000
        alarm?.timeLimit = .until(nanoseconds(of: steadyClock) + grace)
        while closeQuiet(), case .until? = alarm?.timeLimit { handleEvents() }
        for case let connection? in connections { connection.close() }
        handle.publish(statistics)
        close()
    }

    /// Closes the connections on which nothing is under way. Returns whether others remain.
    private func closeQuiet() -> Bool {
        for case let connection? in connections
        where connection.state != .writing && connection.state != .lingering {
            connection.streams?.hangUp(Self.stoppingSentence, isFault: false)
            connection.close()
        }
        return statistics.connectionsOpen > 0
    }
}
