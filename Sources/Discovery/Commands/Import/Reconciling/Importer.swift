internal import DiscoveryCore
internal import DiscoveryShared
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

    private static var roundLength: TimeSpan { 5 * TimeSpan.minute }
    /// How often the node's digest is compared, which finds lost writes and the end of a partition.
    private static var checkInterval: TimeSpan { 2 * TimeSpan.second }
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
        let began = now
        try source.list(heldApps: reconciler.registeredApps) {
            reconciler.apply($0, at: Clocks.now.monotonic)
        }
        reconciler.finishList(at: now)
        if reconciler.conflicts.isRepeating {
            log.reportOnce(
                "something keeps undoing the writes of \(target.source): "
                    + source.adviceOnConflicts
            )
        }
        // However often the nodes differ, lists take no more than a fifth of the time.
        let earliestEnd = now + max(Self.checkInterval, 4 * (now - began))
        var (nextCheck, end) = (earliestEnd, now + Self.roundLength)
        var (heard, counted) = (now, now)
        while true {
            // The list's cancels are due before `earliestEnd`, so a turn that begins later has sent
            // them. Only such a turn may end the round, however long the writes take.
            let turn = now
            if turn - counted >= Self.checkInterval / 2 {
                // A source that has hung for a while has not been responding.
                let time = min(turn - exchange(&counted, with: turn), 2 * Self.checkInterval)
                reconciler.countDown(by: time, at: turn) { [source] in source.covers($0) }
            }
            if let retry = try write(heard: heard) { end = min(end, max(earliestEnd, now + retry)) }
            if end <= turn { return }
            if nextCheck <= turn {
                if let lagging = lag.takeLagging() { serve(lagging) }
                // A node that begins to give lists ends the round too, so that they are compared.
                let expected = reconciler.knowsRegistry ? reconciler.digest : nil
                guard try target.digest() == expected else { return }
                nextCheck = now + Self.checkInterval
                noteProgress()
            }
            let wait = min(min(nextCheck, reconciler.nextDue ?? .max) - now, Self.checkInterval)
            do {
                switch try source.follow(
                    within: wait, { reconciler.apply($0, at: Clocks.now.monotonic) })
                {
                case .heard: heard = now
                case .nothing: break
                case .needsList: end = turn
                }
            } catch {
                reconciler.finishWatch()
                _ = try write(heard: heard)
                throw error
            }
        }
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
                let pause = refusal.isTemporary ? Self.checkInterval : TimeSpan.minute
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
        let title = refusal.code == -403 ? write.key.app : Source.Claim.title(of: write.key)
        return "\(title): \(refusal.failure)"
    }
}
