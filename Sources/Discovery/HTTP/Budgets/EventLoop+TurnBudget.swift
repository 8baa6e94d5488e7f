/// Bounds the work of a turn, so that costly requests leave room for cheap ones.
///
/// Work is counted in bytes: those that are read, and the `MessageHead.weight` of what is parsed.
///
/// | request | while the turn has work left | in a full turn |
/// |---|---|---|
/// | cheap | at once | at once |
/// | small | at once | waits in `overflow` |
/// | large | waits in `largeRequests` | waits in `overflow` to be read, then there |
///
/// Each line has work of its own in every turn, and is fair to each source, so nobody starves. A
/// connection waits with one request, and what it sends next stays behind that.
extension EventLoop {
    /// The weight of a cheap request at most: enough for a renewal, or the poll of one app. Only
    /// `HTTPLimits.turnRequestsMax` limits them.
    static let cheapBytesMax = 1_024

    var isTurnFull: Bool { turnWork >= limits.turnWorkMax }

    package var hasLines: Bool { !overflow.isEmpty || !largeRequests.isEmpty }

    /// Whether a whole request is parsed at once. If so, its work is counted.
    func admits(_ byteCount: Int, _ frames: FrameGuard) -> Bool {
        let weight = frames.head.weight(ofRequest: byteCount)
        if weight <= Self.cheapBytesMax { return frames.hasFewChunks }
        if isTurnFull || !isSmall(weight, frames) { return false }
        turnWork += weight
        return true
    }

    /// Puts a connection in line with a whole request that was not admitted.
    func enqueue(_ connection: Connection, with request: PartialRequest) {
        if isSmall(request.weight, request.frames) {
            overflow.add(connection, from: connection.source, byteCount: request.weight)
        } else {
            largeRequests.add(connection, from: connection.source, byteCount: request.weight)
        }
    }

    private func isSmall(_ weight: Int, _ frames: FrameGuard) -> Bool {
        weight <= limits.smallBytesMax && frames.hasFewChunks
    }

    /// Serves the connections that wait in line: `overflow` for half the work of a turn, then
    /// `largeRequests` for `turnBytesMax`. Returns whether any still wait.
    func serveLines() -> Bool {
        turnWork = limits.turnWorkMax / 2
        while !isTurnFull, let connection = overflow.next() {
            if let streams = connection.streams {
                streams.read()
            } else if connection.state == .reading {
                connection.wake(when: .readable)
                connection.read()
            } else {
                let weight = connection.parseQueued()
                turnWork += weight
            }
        }
        var weight = 0
        while weight < limits.turnBytesMax, let connection = largeRequests.next() {
            weight += connection.parseQueued()
        }
        return hasLines
    }
}

extension FrameGuard {
    /// Many chunks or trailers are as much work as many bytes.
    fileprivate var hasFewChunks: Bool { chunks.count <= 32 }
}

extension Connection {
    /// Reads only as far as a cheap request goes, and waits in line for the rest. Keeping 64 KB
    /// takes a third of a millisecond, and thousands of sockets may be ready at once.
    func readInFullTurn() {
        let bytesMax = EventLoop.cheapBytesMax
        if partialCount < bytesMax { read(bytesMax: bytesMax - partialCount) }
        guard state == .reading, partialCount >= bytesMax else { return }
        wake(when: [])
        loop.overflow.add(self, from: source, byteCount: partialCount)
    }
}
