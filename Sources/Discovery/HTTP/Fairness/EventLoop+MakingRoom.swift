/// For the choice of connections to close when connections or memory run out. The source that has
/// the most loses some. Sources with little lose nothing, so no client can lock the others out.
struct Shares {
    /// Open connections by source.
    var counts: [SourceAddress: Int] = [:]
    /// Connections to close next, taken from the end.
    fileprivate var closeCandidates: [Connection] = []
    /// Whether busy connections may be closed too, because their source has more than its share.
    fileprivate var takesBusy = false
    /// The source that had the most connections at the last search.
    fileprivate var largest: SourceAddress?
    /// Before this time of the steady clock, new connections of that source start no search.
    fileprivate var nextOwnLook: UInt64 = 0
    /// Before this time, no new connection does: the last search has found nothing to close.
    fileprivate var nextLook: UInt64 = 0

    /// The source that has the most connections now.
    var most: (key: SourceAddress, value: Int)? { counts.max { $0.value < $1.value } }
}

extension EventLoop {
    /// The pause between searches. Each takes about a millisecond where there are many connections.
    private static let lookPauseNanoseconds: UInt64 = 10_000_000

    /// The share of one source. The delegate applies it to work that waits, too.
    package var sourcePercentMax: Int { limits.sourcePercentMax }

    // MARK: Connections

    /// Called when there is one connection too many. Closes one of the source that has the most. If
    /// there is none that may be closed, the new connection is refused.
    func makeRoom(for newcomer: Connection) {
        if let candidate = nextToClose(for: newcomer) {
            statistics.connectionsGivenUp &+= 1
            giveUp(candidate, Self.tooManyConnectionsText)
        } else {
            statistics.connectionsRefused &+= 1
            newcomer.turnAway(Self.refusingHead, Self.tooManyConnectionsText)
        }
        LimitLog.reached(
            "all \(limits.connectionsMax) connections are taken (limits.connections_max)",
            by: shares.largest)
    }

    /// Closes a connection if there are too many to reserved listeners. Otherwise idle ones could
    /// take all descriptors of the process.
    func boundReserved(besides newcomer: Connection) {
        if reservedCount <= limits.reservedConnectionsMax { return }
        let idle = connections.compactMap { $0 }.filter {
            $0.isReserved && $0.isIdle && $0 !== newcomer
        }
        statistics.connectionsGivenUp &+= 1
        LimitLog.reached(
            "all \(limits.reservedConnectionsMax) connections to the admin port are taken",
            by: newcomer.source)
        (idle.max { $0.age < $1.age } ?? newcomer).close()
    }

    private func nextToClose(for newcomer: Connection) -> Connection? {
        if let candidate = takeCandidate(for: newcomer) { return candidate }
        // Without a pause, each new connection of the largest source could start a search.
        let next = newcomer.source == shares.largest ? shares.nextOwnLook : shares.nextLook
        if next > monotonicNanoseconds { return nil }
        findCandidates(besides: newcomer)
        let candidate = takeCandidate(for: newcomer)
        let pauseEnd = monotonicNanoseconds + Self.lookPauseNanoseconds
        if newcomer.source == shares.largest { shares.nextOwnLook = pauseEnd }
        if candidate == nil { shares.nextLook = pauseEnd }
        return candidate
    }

    private func takeCandidate(for newcomer: Connection) -> Connection? {
        let index = shares.closeCandidates.lastIndex { candidate in
            if candidate.state == .closed { return false }
            // A connection in use is not closed for a new one of the same source.
            return candidate.isIdle || (shares.takesBusy && candidate.source != newcomer.source)
        }
        return index.map { shares.closeCandidates.remove(at: $0) }
    }

    /// Fills `closeCandidates` with the idle connections of the source that has the most. If that
    /// source has more than its share, the connections that it uses follow. Otherwise the idle ones
    /// of all other sources do. The oldest go first.
    private func findCandidates(besides newcomer: Connection) {
        guard let (source, count) = shares.most else { return }
        shares.largest = source
        shares.takesBusy = count * 100 > statistics.connectionsOpen * limits.sourcePercentMax
        var (idle, next): ([Connection], [Connection]) = ([], [])
        for case let connection? in connections
        where !connection.isReserved && connection !== newcomer {
            let isLargest = connection.source == source
            if isLargest, connection.isIdle {
                idle.append(connection)
            } else if shares.takesBusy ? isLargest : connection.isIdle {
                next.append(connection)
            }
        }
        let candidates = idle.sorted { $0.age > $1.age } + next.sorted { $0.age > $1.age }
        // One search finds enough for many new connections.
        shares.closeCandidates = candidates.prefix(max(64, count / 16)).reversed()
    }

    // MARK: Memory

    /// Closes connections until there is memory again: those of the source that keeps most on any
    /// loop, the largest first.
    func freeMemory() {
        guard memory.isExhausted, let memoryAlarm, memoryAlarm.timeLimit == .none else { return }
        memoryAlarm.timeLimit = .until(monotonicNanoseconds + Self.lookPauseNanoseconds)
        var sums: [SourceAddress: Int] = [:]
        var keepers: [(connection: Connection, byteCount: Int)] = []
        for case let connection? in connections where !connection.isReserved {
            let byteCount = connection.keptCount
            if byteCount == 0 { continue }
            keepers.append((connection, byteCount))
            sums[connection.source, default: 0] += byteCount
        }
        let own = KeptMemory.Figures(most: sums.values.max() ?? 0, total: sums.values.reduce(0, +))
        guard let all = memory.kept.compare(own, of: handle, at: monotonicNanoseconds) else {
            return
        }
        // Connections that keep so little are not the cause, and closing them would not help.
        if all.total < memory.bytesMax / 8 { return }
        keepers.sort { left, right in
            let (one, other) = (sums[left.connection.source], sums[right.connection.source])
            return one == other ? left.byteCount > right.byteCount : one ?? 0 > other ?? 0
        }
        // A shared body is freed only with its last connection, and other loops free memory too.
        // The next call closes more if there is still too little.
        var surplus = memory.bytes - memory.bytesMax / 8 * 7
        for keeper in keepers where surplus > 0 {
            // Sources that keep much less than the greediest one lose nothing.
            if sums[keeper.connection.source] ?? 0 < all.most / 2 { break }
            surplus -= keeper.byteCount
            statistics.connectionsOutOfMemory &+= 1
            LimitLog.reached(
                "all memory is taken (limits.memory_megabytes)", by: keeper.connection.source)
            giveUp(keeper.connection, Self.noMemoryText)
        }
    }

    // MARK: Ends

    /// Closes the connection. A client that waits for its reply is told why.
    private func giveUp(_ connection: Connection, _ text: [UInt8]) {
        guard connection.isAsked else { return connection.close() }
        tellLeft(connection.ticket)
        refuse(connection, text)
    }

    /// Closes a connection whose client has not taken enough of its reply in time.
    func closeSlowReader(_ connection: Connection) {
        statistics.slowReadersClosed &+= 1
        LimitLog.reached("a reply is read too slowly", by: connection.source)
        connection.close()
    }

    private static let tooManyConnectionsText = Array(
        "503 Service Unavailable: too many connections are open".utf8)
    private static let noMemoryText = Array(
        "503 Service Unavailable: the server has no memory left for this request".utf8)
}
