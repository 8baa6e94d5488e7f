/// Connections that wait for the next step of their TLS handshake. Loop thread only.
///
/// A step takes about a millisecond, and when a node dies, thousands of its clients connect to
/// another one at once. So a turn takes only a few steps, and requests never wait behind the rest.
struct HandshakeQueue {
    /// Handshakes that have begun have a line of their own. Each of them keeps much memory and has
    /// a time limit, so it must not wait behind all that have not begun.
    private var begun = FairQueue<Connection>()
    private var new = FairQueue<Connection>()

    /// A handshake has two steps, and seldom three.
    private static let newPerTurn = 4
    private static let begunPerTurn = 2 * newPerTurn

    var isEmpty: Bool { begun.isEmpty && new.isEmpty }

    mutating func add(_ connection: Connection, isNew: Bool) {
        if isNew {
            new.add(connection, from: connection.source, byteCount: 1)
        } else {
            begun.add(connection, from: connection.source, byteCount: 1)
        }
    }

    /// Removes the connections that take a step in this turn.
    mutating func takeTurn() -> [Connection] {
        Self.take(Self.begunPerTurn, from: &begun) + Self.take(Self.newPerTurn, from: &new)
    }

    private static func take(_ count: Int, from line: inout FairQueue<Connection>) -> [Connection] {
        var taken: [Connection] = []
        while taken.count < count, let connection = line.next() {
            if connection.state != .closed { taken.append(connection) }
        }
        return taken
    }
}

extension Connection {
    /// Stops reading until `shakeHands`. The wait for the first step is not the client's fault, so
    /// it has no time limit.
    func awaitHandshakeStep() {
        let isNew = tls?.isNew == true
        if isNew { timeLimit = .none }
        wake(when: [])
        loop.handshakes.add(self, isNew: isNew)
    }

    /// Takes one step of the handshake, unless the client has given up before the first one.
    func shakeHands() {
        if tls?.isNew == true {
            if hasHungUp { return close() }
            startRequestTimeout()
        }
        wake(when: .readable)
        read()
        countOwn()
    }
}
