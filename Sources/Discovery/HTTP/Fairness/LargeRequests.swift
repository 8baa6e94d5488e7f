extension EventLoop {
    /// Whether a request is parsed at once. Any other waits in `largeRequests` first. Many chunks
    /// or trailers are as much work as many bytes.
    func isSmall(_ byteCount: Int, _ frames: FrameGuard) -> Bool {
        frames.head.weight(ofRequest: byteCount) <= limits.smallBytesMax
            && frames.chunks.count <= 32
    }

    /// Takes large requests out of their queue, until they have `turnBytesMax` bytes together.
    /// Small requests do not wait for them, and every renewal is small.
    func takeLargeRequests() {
        var byteCount = 0
        while byteCount < limits.turnBytesMax, let connection = largeRequests.next() {
            byteCount += connection.parseQueued()
        }
    }

}
