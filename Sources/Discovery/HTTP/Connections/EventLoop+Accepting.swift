internal import Synchronization

/// How many connections all loops of a group have open. They share the limit, because the kernel
/// spreads new connections over the loops without regard to which of them has room.
final class ConnectionCount: Sendable {
    private let count = Atomic<Int>(0)

    var value: Int { count.load(ordering: .relaxed) }
    func add(_ difference: Int) { count.wrappingAdd(difference, ordering: .relaxed) }
}

extension EventLoop {
    /// Opens the listeners that are not open yet. Returns whether all are open then.
    func openListeners() -> Bool {
        var areOpen = true
        for listener in listeners {
            do throws(LoopError) {
                try listener.listen()
            } catch {
                areOpen = false
                statistics.listenersNotOpened += 1
                LoopLog.write(.error, "\(error)")
            }
        }
        return areOpen
    }

    func accepted(_ descriptor: Int32, by listener: Listener, from source: SourceAddress) {
        precondition(
            (0...Ticket.descriptorMax).contains(descriptor), "descriptor out of a ticket's range")
        let connection = Connection(self, by: listener, from: source)
        while connections.count <= Int(descriptor) { connections.append(nil) }
        assert(connections[Int(descriptor)] == nil, "two connections on one descriptor")
        connections[Int(descriptor)] = connection
        statistics.connectionsAccepted += 1
        statistics.connectionsOpen += 1
        if listener.isReserved {
            reservedCount += 1
        } else {
            connectionCount.add(1)
            shares.counts[source, default: 0] += 1
        }
        guard connection.open(descriptor, wakingWhen: .readable) else { return connection.close() }
        if let certificate = listener.certificate, !connection.startTLS(certificate) {
            return connection.close()
        }
        connection.allow(seconds: limits.headSecondsMax)
        if listener.isReserved {
            boundReserved(besides: connection)
        } else if connectionCount.value > limits.connectionsMax {
            makeRoom(for: connection)
        }
    }

    /// Forgets a connection that is about to close. `wasAsked`: it has an unanswered request.
    func closed(_ connection: Connection, wasAsked: Bool) {
        connections[Int(connection.descriptor)] = nil
        statistics.connectionsClosed += 1
        statistics.connectionsOpen -= 1
        if connection.isReserved {
            reservedCount -= 1
        } else {
            connectionCount.add(-1)
            let count = (shares.counts[connection.source] ?? 1) - 1
            shares.counts[connection.source] = count > 0 ? count : nil
        }
        guard wasAsked else { return }
        statistics.hangUps += 1
        departed.append(connection.ticket)
    }
}
