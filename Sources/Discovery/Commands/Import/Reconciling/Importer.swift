internal import DiscoveryClientRules
internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire
import Glibc

/// Keeps the registry in step with a source, in rounds: read the registry, list, then follow.
///
/// Every failure but a backfill's ends the round. So each write follows from a complete, fresh list
/// or a change, and an importer that is cut off neither removes a live instance nor revives a dead
/// one.
struct Importer<Source: InstanceSource> {
    var source: Source
    let target: ImportedInstances
    let lag: LagWatch
    let metrics: ImportMetrics
    var reconciler: Reconciler<Source.Claim>
    var isKeeping = false
    var log = ImportLog()
    var backoff = Backoff()

    private static var backfillTime: TimeSpan { 750 * TimeSpan.millisecond }

    private var now: Instant { Clocks.now.monotonic }

    mutating func run() -> Never {
        var random = SystemRandomNumberGenerator()
        while true {
            do {
                try round()
                noteProgress()
            } catch {
                log.noteFailure(error)
                usleep(UInt32(backoff.pause(using: &random) / .microseconds(1)))
            }
        }
    }

    private mutating func round() throws(CommandFailure) {
        defer { reconciler.endRound() }
        // The digest has the shorter time-out, so it finds a node that responds.
        reconciler.beginRound(from: try target.digest() == nil ? nil : try target.read())
        let listDuration = try list()
        var schedule = RoundSchedule(listDuration: listDuration, at: now)
        var (heard, news) = (now, SourceNews.nothing)
        while true {
            // The list's deregistrations are due before the earliest end of the round. The round
            // ends only after a turn that began later, so they are sent however long writes take.
            let turn = now
            if let time = schedule.takeCountdown(at: turn) {
                reconciler.countDown(by: time, at: turn) { [source] in source.covers($0) }
            }
            if let pause = try write(heard: heard) { schedule.endEarly(at: now + pause) }
            if news == .needsList || schedule.end <= turn { return }
            if schedule.nextCheck <= turn {
                if let lagging = lag.takeLagging() { serve(lagging) }
                guard try isNodeAsExpected() else { return }
                schedule.nextCheck = now + RoundSchedule.checkInterval
                noteProgress()
            }
            news = try follow(until: schedule.nextCheck, heard: heard)
            if news == .heard { heard = now }
        }
    }

    /// Gives the reconciler all parts of the source. Returns how long that took.
    private mutating func list() throws(CommandFailure) -> TimeSpan {
        let began = now
        try source.list(heldApps: reconciler.registeredApps) {
            reconciler.apply($0, at: Clocks.now.monotonic)
        }
        reconciler.finishList(at: now)
        for note in target.notes(onOthers: reconciler.foreign.values) { log.reportOnce(note) }
        if reconciler.conflicts.isRepeating {
            log.reportOnce(
                "something keeps undoing the writes of \(target.source): "
                    + source.adviceOnConflicts
            )
        }
        return now - began
    }

    /// Waits for a change of the source, at most until the next check or deregistration is due. If
    /// the source fails, the changes that it has already reported are still written.
    private mutating func follow(until nextCheck: Instant, heard: Instant) throws(CommandFailure)
        -> SourceNews
    {
        let due = min(nextCheck, reconciler.nextDue ?? .max)
        do {
            return try source.follow(within: min(due - now, RoundSchedule.checkInterval)) {
                reconciler.apply($0, at: Clocks.now.monotonic)
            }
        } catch {
            reconciler.finishWatch()
            _ = try write(heard: heard)
            throw error
        }
    }

    /// False if the node has other instances than were written to it, or has begun to give lists.
    /// A new round then compares its list with the source.
    private func isNodeAsExpected() throws(CommandFailure) -> Bool {
        try target.digest() == (reconciler.knowsRegistry ? reconciler.digest : nil)
    }

    /// A node that gives lists gets the next round. One that does not yet must have the instances
    /// before its consumers ask, but its lists are incomplete, so it is only backfilled.
    private mutating func serve(_ lagging: LagWatch.Lagging) {
        do {
            if try lagging.target.digest() == nil {
                try backfill(lagging)
            } else {
                target.registry.prefer(lagging.node)
            }
        } catch {
            log.reportOnce("\(error)")
        }
    }

    /// Events wait meanwhile, so that no write here is later than a newer one elsewhere. What does
    /// not fit into `backfillTime` follows when the node is next found lagging.
    private mutating func backfill(_ lagging: LagWatch.Lagging) throws(CommandFailure) {
        guard let held = try lagging.target.read(partial: true) else { return }
        var writes = reconciler.backfill(for: held)[...]
        let end = now + Self.backfillTime
        while !writes.isEmpty, now < end {
            let batch = Array(writes.prefix(ImportedInstances.writesAtOnce))
            writes.removeFirst(batch.count)
            try lagging.target.write(batch) { write, refusal in
                guard let refusal else { return }
                log.reportOnce("\(Self.text(of: refusal, to: write)) (at \(lagging.node))")
            }
        }
    }

    private mutating func noteProgress() {
        backoff.reset()
        log.noteSuccess()
    }

    /// Returns after how long a new round is due for refused instances; nil if there are none.
    /// `heard`: when the source last responded, for the metrics.
    private mutating func write(heard: Instant) throws(CommandFailure) -> TimeSpan? {
        for problem in source.takeProblems() { log.reportOnce(problem) }
        var retry: TimeSpan?
        // No events are read meanwhile, so no instance's grace may run out.
        let began = now
        var writes = reconciler.takeWrites(at: began)
        while !writes.isEmpty {
            try target.write(exchange(&writes, with: [])) { write, refusal in
                if let next = reconciler.note(write, isDone: refusal == nil) { writes.append(next) }
                guard let refusal else { return }
                log.reportOnce(Self.text(of: refusal, to: write))
                let pause = refusal.code.isTemporary ? RoundSchedule.checkInterval : TimeSpan.minute
                retry = min(retry ?? .max, pause)
            }
            if writes.isEmpty { writes = reconciler.takeWrites(at: began) }
        }
        let kept = reconciler.keptCount
        if !exchange(&isKeeping, with: kept > 0), kept > 0 {
            CommandOutput.note(source.explanation(ofKept: kept))
        }
        lag.expect(reconciler.digest)
        metrics.update(reconciler, of: target.env, heard: heard)
        return retry
    }

    /// An ACL refuses all instances of an app alike.
    private static func text(of refusal: ImportWrite.Refusal, to write: ImportWrite) -> String {
        let title = refusal.code == .forbidden ? write.key.app : Source.Claim.title(of: write.key)
        return "\(title): \(refusal.failure)"
    }
}

/// The deadlines of a round, from the end of its list.
private struct RoundSchedule {
    /// How often the node's digest is compared, which finds lost writes and the end of a partition.
    static let checkInterval = 2 * TimeSpan.second
    private static let lengthMax = 5 * TimeSpan.minute

    /// However often the nodes differ, lists take no more than a fifth of the time.
    private let earliestEnd: Instant
    private(set) var end: Instant
    var nextCheck: Instant
    private var lastCountdown: Instant

    init(listDuration: TimeSpan, at now: Instant) {
        earliestEnd = now + max(Self.checkInterval, 4 * listDuration)
        (end, nextCheck, lastCountdown) = (now + Self.lengthMax, earliestEnd, now)
    }

    mutating func endEarly(at time: Instant) { end = min(end, max(earliestEnd, time)) }

    /// The time to count against the missing instances, at most once a second. A longer gap than
    /// two checks counts only in part, because a source that hangs has not been responding.
    mutating func takeCountdown(at now: Instant) -> TimeSpan? {
        guard now - lastCountdown >= Self.checkInterval / 2 else { return nil }
        return min(now - exchange(&lastCountdown, with: now), 2 * Self.checkInterval)
    }
}
