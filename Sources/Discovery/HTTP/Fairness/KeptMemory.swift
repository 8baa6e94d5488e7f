internal import Synchronization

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
