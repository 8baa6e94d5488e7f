/// Counters of one loop since it started, and its present state. A plain copy: reading it is free.
package struct LoopStatistics: Sendable {
    package var connectionsOpen = 0
    package var connectionsAccepted = 0
    /// New connections that were refused because `connectionsMax` was reached.
    package var connectionsRefused = 0
    /// Connections that were closed so that another client gets one.
    package var connectionsGivenUp = 0
    /// Connections that were closed because of the memory that they kept.
    package var connectionsOutOfMemory = 0
    /// Connections that evhttp has given up. The direct engine serves their further requests.
    package var connectionsLeftByEvhttp = 0
    /// Connections that were closed because their client read a reply too slowly.
    package var slowReadersClosed = 0
    /// Times that accepting was paused for lack of file descriptors or memory.
    package var pausesWithoutDescriptors = 0
    /// Attempts to open a listener that failed; see `LoopHandle.openListeners`.
    package var listenersNotOpened = 0

    /// Refused messages by `Violation.rawValue`.
    private var rejections: InlineArray<32, Int> = InlineArray(repeating: 0)
    /// Replies to tickets that were answered before or whose client had gone.
    package var staleReplies = 0
    /// Replies that the socket did not take at once.
    package var slowReplies = 0

    /// Requests that are held beyond their turn at present.
    package var parked = 0
    /// Streams of gRPC that are open at present.
    package var streamsOpen = 0

    package var callsFailed = 0
    /// Present connections to other hosts, including those still being opened.
    package var callConnections = 0
    /// Bytes of requests to other hosts. Each counts in full as soon as sending it begins.
    package var callBytesSent = 0
    package var callBytesReceived = 0
    package var probeSocketsOpened = 0

    package var turns = 0
    /// From the first callback of a turn to its end, nanoseconds.
    var longestTurns = RecentMaximum()
    /// The longest turn of the last one to two minutes.
    package var turnNanosecondsMax: UInt64 { longestTurns.value(at: nanoseconds(of: steadyClock)) }

    package init() {}

    package func rejections(_ violation: Violation) -> Int {
        rejections[Int(violation.rawValue)]
    }

    mutating func countRejection(_ violation: Violation) {
        rejections[Int(violation.rawValue)] &+= 1
    }
}
