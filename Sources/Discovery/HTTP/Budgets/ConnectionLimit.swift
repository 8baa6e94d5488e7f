internal import Synchronization

/// Counts the connections of clients, and closes one when there is one too many.
extension EventLoop {
    func accepted(
        _ descriptor: Int32, by listener: Listener, from client: SocketAddress,
        _ evhttp: EvhttpConnection?
    ) {
        precondition(descriptor < Ticket.descriptorMax - 2, "descriptor out of a ticket's range")
        let connection = Connection(self, by: listener, from: client, evhttp)
        while connections.count <= Int(descriptor) { connections.append(nil) }
        connections[Int(descriptor)] = connection
        statistics.connectionsAccepted += 1
        count(connection, 1)
        connection.start(on: descriptor)
        if connection.state == .closed { return }
        if listener.isReserved {
            limitReserved(besides: connection)
        } else {
            makeRoom(for: connection)
        }
    }

    /// Forgets a connection that is about to close.
    func closed(_ connection: Connection) {
        connections[Int(connection.descriptor)] = nil
        count(connection, -1)
    }

    private func count(_ connection: Connection, _ difference: Int) {
        statistics.connectionsOpen += difference
        shares.count(connection, difference)
        if !connection.isReserved { group.connectionCount.add(difference, ordering: .relaxed) }
    }

    /// Over `connectionsMax`, closes a connection of the source that has the most. If none may be
    /// closed, the new connection is refused.
    private func makeRoom(for newcomer: Connection) {
        if group.connectionCount.load(ordering: .relaxed) <= limits.connectionsMax { return }
        let sentence = "too many connections are open"
        if let candidate = shares.nextToClose(for: newcomer) {
            statistics.connectionsGivenUp &+= 1
            candidate.giveUp(sentence)
        } else {
            statistics.connectionsRefused &+= 1
            if newcomer.isEncrypted {
                // Nothing can be said before the handshake.
                newcomer.close()
            } else {
                // Closing with unread bytes would send a reset, which destroys the answer.
                _ = newcomer.receive()
                newcomer.turnAway(sentence)
            }
        }
        LoopLog.limitReached(
            "all \(limits.connectionsMax) connections are taken (limits.connections_max)",
            by: shares.largest)
    }

    /// Without this limit, idle connections to reserved listeners could take all descriptors.
    private func limitReserved(besides newcomer: Connection) {
        if shares.reserved.count <= limits.reservedConnectionsMax { return }
        statistics.connectionsGivenUp &+= 1
        LoopLog.limitReached(
            "all \(limits.reservedConnectionsMax) connections to the admin port are taken",
            by: newcomer.source)
        (shares.reserved.filter(\.isIdle).max { $0.age < $1.age } ?? newcomer).close()
    }
}

/// Chooses the connection to close. The source that has the most loses some. Sources with few lose
/// only idle ones, so no client can lock the others out.
struct ConnectionShares {
    /// Open connections to reserved listeners, which are in no share.
    private(set) var reserved: [Connection] = []
    private var counts: [SourceAddress: Int] = [:]
    /// Connections to close next, taken from the end.
    private var candidates: [Connection] = []
    /// Whether busy connections may be closed too, because their source has more than its share.
    private var takesBusy = false
    /// The source that had the most connections at the last search.
    private(set) var largest: SourceAddress?
    /// No search for a newcomer from `largest` before this time of the steady clock.
    private var nextOwnSearch: UInt64 = 0
    /// No search for other newcomers before this time: the last search found nothing to close.
    private var nextSearch: UInt64 = 0
    /// A search through many connections takes about a millisecond.
    static let pauseNanoseconds: UInt64 = 10_000_000

    /// The source that has the most connections now.
    var most: (key: SourceAddress, value: Int)? { counts.max { $0.value < $1.value } }

    /// `difference`: 1 for a new connection, -1 for a closed one.
    mutating func count(_ connection: Connection, _ difference: Int) {
        if !connection.isReserved {
            let count = counts[connection.source, default: 0] + difference
            counts[connection.source] = count > 0 ? count : nil
        } else if difference > 0 {
            reserved.append(connection)
        } else {
            reserved.removeAll { $0 === connection }
        }
    }

    mutating func nextToClose(for newcomer: Connection) -> Connection? {
        if let candidate = takeCandidate(for: newcomer) { return candidate }
        let now = newcomer.loop.monotonicNanoseconds
        if now < (newcomer.source == largest ? nextOwnSearch : nextSearch) { return nil }
        search(newcomer.loop, besides: newcomer)
        let candidate = takeCandidate(for: newcomer)
        if newcomer.source == largest { nextOwnSearch = now + Self.pauseNanoseconds }
        if candidate == nil { nextSearch = now + Self.pauseNanoseconds }
        return candidate
    }

    private mutating func takeCandidate(for newcomer: Connection) -> Connection? {
        // A connection in use is not closed for a new one of the same source.
        let index = candidates.lastIndex {
            $0.isIdle || (takesBusy && $0.state != .closed && $0.source != newcomer.source)
        }
        return index.map { candidates.remove(at: $0) }
    }

    /// Fills `candidates` with the idle connections of the source that has the most. If that source
    /// has more than its share, the connections that it uses follow. Otherwise the idle ones of all
    /// other sources do. The oldest go first.
    private mutating func search(_ loop: EventLoop, besides newcomer: Connection) {
        guard let (source, count) = most else { return }
        largest = source
        takesBusy = count * 100 > loop.statistics.connectionsOpen * loop.limits.sourcePercentMax
        var (idle, next): ([Connection], [Connection]) = ([], [])
        for case let connection? in loop.connections
        where !connection.isReserved && connection !== newcomer {
            let isLargest = connection.source == source
            if isLargest, connection.isIdle {
                idle.append(connection)
            } else if takesBusy ? isLargest : connection.isIdle {
                next.append(connection)
            }
        }
        let all = idle.sorted { $0.age > $1.age } + next.sorted { $0.age > $1.age }
        // One search finds enough for many new connections.
        candidates = all.prefix(max(64, count / 16)).reversed()
    }
}
