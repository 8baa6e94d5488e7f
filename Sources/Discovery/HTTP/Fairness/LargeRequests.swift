extension EventLoop {
    /// Whether a request is parsed at once. Any other waits in `largeRequests` first. Many chunks
    /// or trailers are as much work as many bytes.
    func isSmall(_ byteCount: Int, _ frames: FrameGuard) -> Bool {
        frames.head.weight(ofRequest: byteCount) <= limits.smallBytesMax
            && frames.chunks.count <= 32
    }

    /// Whether this turn has read so much that connections get only `firstReadBytes` of a request,
    /// and wait in `largeRequests` for the rest. Keeping 64 KB takes a third of a millisecond, and
    /// thousands of sockets may be ready at once.
    var hasReadEnough: Bool { turnReadCount > 1 << 20 }
    /// Enough for a renewal.
    static let firstReadBytes = 1_024

    /// Serves the connections that wait in line, until they have had `turnBytesMax` bytes together.
    /// Small requests that arrive whole do not wait for them.
    func takeLargeRequests() {
        var byteCount = 0
        while byteCount < limits.turnBytesMax, let connection = largeRequests.next() {
            byteCount +=
                connection.state == .reading ? readOn(connection) : connection.parseQueued()
        }
    }

    private func readOn(_ connection: Connection) -> Int {
        let before = turnReadCount
        connection.wake(when: .readable)
        connection.read()
        return turnReadCount - before
    }
}
