internal import Synchronization

/// Charges the memory that the connections of a loop keep, and closes some when the budget has run
/// out. A `Socket` only for its timer, which keeps the searches apart. Loop thread only.
@safe final class ConnectionMemory: Socket {
    /// All threads share the budget, so it is charged only once per turn.
    private var unchargedCount = 0

    override init(_ loop: EventLoop) {
        super.init(loop)
        open(-1, wakingWhen: [])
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
        guard let all = compare(most: sums.values.max() ?? 0, total: sums.values.reduce(0, +)),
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
            LoopLog.limitReached(
                "all memory is taken (limits.memory_megabytes)", by: connection.source)
            connection.giveUp("the server has no memory left for this request")
        }
    }

    /// The memory that the connections of a loop keep.
    struct Report {
        /// The bytes of the source that keeps most.
        var most = 0
        var total = 0
        /// The time of the steady clock from which the report is too old.
        var end: UInt64 = 0
    }

    /// A loop can see and close only its own connections, so the loops compare their reports.
    /// Returns those of all loops together; nil until every loop has a recent one. Wakes the loops
    /// that have to count, or that have a greedier source.
    private func compare(most: Int, total: Int) -> Report? {
        let now = loop.monotonicNanoseconds
        let reports = loop.group.memoryReports.withLock { reports in
            reports[loop.index] = Report(most: most, total: total, end: now + 1_000_000_000)
            return reports
        }
        var all = Report()
        for (report, handle) in zip(reports, loop.group.handles) {
            if report.end <= now || report.most > most { handle.wake() }
            (all.most, all.total) = (max(all.most, report.most), all.total + report.total)
        }
        return reports.allSatisfy { $0.end > now } ? all : nil
    }
}
