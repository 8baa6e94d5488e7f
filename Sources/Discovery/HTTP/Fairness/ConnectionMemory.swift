internal import Synchronization

/// Charges the memory that the connections of a loop keep, and closes some when the budget has run
/// out. The time limit is the pause between two searches. Loop thread only.
@safe final class ConnectionMemory: Socket {
    /// All threads share the budget, so it is charged only once per turn.
    private var unchargedCount = 0

    override init(_ loop: EventLoop) {
        super.init(loop)
        open(-1, wakingWhen: [])
        loop.memory.kept.add(loop.handle)
    }

    override func timedOut() { timeLimit = .none }

    func add(_ byteCount: Int) { unchargedCount += byteCount }

    func turnEnded() {
        charge()
        guard loop.memory.isExhausted, timeLimit == .none else { return }
        timeLimit = .until(loop.monotonicNanoseconds + ConnectionShares.pauseNanoseconds)
        free(loop.memory)
        charge()
    }

    private func charge() {
        if unchargedCount != 0 { loop.memory.charge(exchange(&unchargedCount, with: 0)) }
    }

    /// Closes connections until there is memory again: those of the source that keeps most on any
    /// loop, the largest first.
    private func free(_ memory: MemoryBudget) {
        var sums: [SourceAddress: Int] = [:]
        var keepers: [(connection: Connection, byteCount: Int)] = []
        for case let connection? in loop.connections where !connection.isReserved {
            let byteCount = connection.keptCount
            if byteCount == 0 { continue }
            keepers.append((connection, byteCount))
            sums[connection.source, default: 0] += byteCount
        }
        let own = KeptMemory.Figures(most: sums.values.max() ?? 0, total: sums.values.reduce(0, +))
        guard let all = memory.kept.compare(own, of: loop.handle, at: loop.monotonicNanoseconds),
            // Connections that keep less are not the cause, and closing them would not help.
            all.total >= memory.bytesMax / 8
        else { return }
        func sum(_ connection: Connection) -> Int { sums[connection.source] ?? 0 }
        keepers.sort { (sum($0.connection), $0.byteCount) > (sum($1.connection), $1.byteCount) }
        // A shared body is freed only with its last connection, and other loops free memory too.
        // The next search closes more if there is still too little.
        var surplus = memory.bytes - memory.bytesMax / 8 * 7
        // Sources that keep much less than the greediest one lose nothing.
        for (connection, byteCount) in keepers where surplus > 0 && sum(connection) >= all.most / 2
        {
            surplus -= byteCount
            loop.statistics.connectionsOutOfMemory &+= 1
            LimitLog.reached("all memory is taken (limits.memory_megabytes)", by: connection.source)
            connection.giveUp("the server has no memory left for this request")
        }
    }
}

/// How much memory the connections of each loop keep. The loops compare their figures here when
/// memory has run out, because a loop can see and close only its own connections.
final class KeptMemory: Sendable {
    struct Figures {
        /// The bytes of the source that keeps most.
        var most = 0
        var total = 0
    }

    private struct Report {
        weak var loop: LoopHandle?
        var figures = Figures()
        /// The time of the steady clock from which the figures are too old.
        var end: UInt64 = 0
    }

    private let reports = Mutex<[Int: Report]>([:])
    private static let lifetimeNanoseconds: UInt64 = 1_000_000_000

    func add(_ loop: LoopHandle) { reports.withLock { $0[loop.index] = Report(loop: loop) } }

    /// Takes the figures of one loop, and returns those of the process: nil until every loop has
    /// recent ones. Wakes the loops that have to count, or that have a greedier source.
    func compare(_ own: Figures, of loop: LoopHandle, at now: UInt64) -> Figures? {
        let all = reports.withLock { reports in
            let end = now + Self.lifetimeNanoseconds
            reports[loop.index] = Report(loop: loop, figures: own, end: end)
            return Array(reports.values)
        }
        var sum = Figures()
        for report in all {
            if report.end <= now || report.figures.most > own.most { report.loop?.wake() }
            sum.most = max(sum.most, report.figures.most)
            sum.total += report.figures.total
        }
        return all.allSatisfy { $0.end > now } ? sum : nil
    }
}
