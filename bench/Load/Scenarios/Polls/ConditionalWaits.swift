/// Compares conditional requests that wait with long polls, on a node of its own for each.
extension Bench {
    private typealias Wait = (_ timestamp: Int) -> RequestTemplate

    /// Round 0 gives the memory, and warms up for the other rounds.
    private struct Round {
        let bytesEach: Double
        let wake: Waiters.Wake
    }

    private static let ratioMax = 1.2

    /// If each consumer of the large app had bytes of its own, its wake-up would take many times as
    /// long.
    func conditional() throws -> [Row] {
        var rows: [Row] = []
        for (size, count) in [(20, options.waiters), (1_000, max(1, options.waiters / 20))] {
            let fleet = Fleet(app: "wait", host: "host")
            let polls = try rounds(fleet, size: size, count: count) { fleet.polls(since: $0) }
            for route in ["balance", "fetch"] {
                let waits = try rounds(fleet, size: size, count: count) {
                    fleet.wait(for: route, since: $0)
                }
                let what = "\(count) waits for \(route), app of \(size)"
                if size == 20 { rows.append(memoryRow(what, waits[0], polls[0])) }
                rows.append(timeRow(what, waits.dropFirst(), polls.dropFirst()))
            }
        }
        return rows
    }

    private func rounds(_ fleet: Fleet, size: Int, count: Int, _ wait: Wait) throws -> [Round] {
        let node = try launcher.node()
        let (admin, control) = (try node.admin, Control(port: node.port))
        try fill(node, fleet, count: size)
        try sendAll(wait(0), Numbers(count: count / 10 + 1), to: node)
        let rounds = try (0...options.rounds).map { round in
            try keep(node, fleet, count: size)
            let since = try Self.timestamp(of: control.succeed(fleet.fetch).body)
            let before = try node.residentBytes()
            let waiters = try Waiters(node, count: count, wait(since)) { try Gauge.pollers(admin) }
            let bytesEach = Double(try node.residentBytes() - before) / Double(count)
            let wake = try waiters.wake(fleet.register(version: "1.0.\(round % 9 + 1)"), 0)
            waiters.connections.reset()
            try Waiters.wait("no pollers") { try Gauge.pollers(admin) == 0 }
            return Round(bytesEach: bytesEach, wake: wake)
        }
        try node.stop()
        return rounds
    }

    private func memoryRow(_ what: String, _ waits: Round, _ polls: Round) -> Row {
        let ratio = waits.bytesEach / max(1, polls.bytesEach)
        return Row(
            what: "memory of \(what)", reach: "within \(decimal(Self.ratioMax))x of long polls",
            measured: "\(kilobytes(waits.bytesEach)) each; polls \(kilobytes(polls.bytesEach))",
            ratio: decimal(ratio), verdict: ratio <= Self.ratioMax ? .reached : .missed)
    }

    private func timeRow(_ what: String, _ waits: ArraySlice<Round>, _ polls: ArraySlice<Round>)
        -> Row
    {
        let ratio = Estimate(zip(waits, polls).map { $0.wake.last / max(1, $1.wake.last) })
        func text(_ rounds: ArraySlice<Round>) -> String {
            let bytes = rounds.first?.wake.bodyBytes.upperBound ?? 0
            return "last \(duration(median(rounds.map(\.wake.last)))), bodies of \(bytes) bytes"
        }
        return Row(
            what: "wake \(what)", reach: "within \(decimal(Self.ratioMax))x of long polls",
            measured: "\(text(waits)); polls \(text(polls))", ratio: ratio.text,
            verdict: ratio.verdict(atMost: Self.ratioMax))
    }
}
