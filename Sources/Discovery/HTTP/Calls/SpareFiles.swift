internal import Synchronization

/// Lends probes the files that the connections of clients leave unused.
extension EventLoop {
    package var spareFiles: Int {
        max(0, limits.connectionsMax - group.connectionCount.load(ordering: .relaxed))
    }

    /// A borrowed file counts as a connection, so the process never runs out of files.
    package func borrowFile() { group.connectionCount.add(1, ordering: .relaxed) }

    package func returnFile() { group.connectionCount.subtract(1, ordering: .relaxed) }
}
