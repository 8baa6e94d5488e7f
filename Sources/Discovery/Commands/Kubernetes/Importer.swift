internal import DiscoveryCore
internal import DiscoveryShared
internal import DiscoveryWire
import Glibc

/// Keeps the registry in step with Kubernetes, in rounds: read the registry, list, then watch.
///
/// Every failure but a backfill's ends the round. So each write follows from a complete, fresh list
/// or an event, and an importer that is cut off neither removes a live pod nor revives a dead one.
struct Importer {
    let api: KubernetesAPI
    let pods: ImportedPods
    let naming: PodNaming
    let lag: LagWatch
    let metrics: ImportMetrics
    var reconciler: Reconciler
    var review = ImportReview()
    var log = ImportLog()
    var backoff = Backoff()

    private static let roundLength = 5 * TimeSpan.minute
    /// How often the node's digest is compared, which finds lost writes and a healed partition.
    private static let checkInterval = 2 * TimeSpan.second
    private static let backfillTime = 750 * TimeSpan.millisecond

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
        reconciler.beginRound(from: try pods.digest() == nil ? nil : try pods.read())
        let began = now
        review = ImportReview()
        let version = try api.list { apply($0, isDeleted: false) }
        reconciler.finishList(at: now)
        reportProblems()
        // However often the nodes differ, lists take no more than a fifth of the time.
        let earliestEnd = now + max(Self.checkInterval, 4 * (now - began))
        var (nextCheck, end) = (earliestEnd, now + Self.roundLength)
        var (watch, heard) = (try api.watch(from: version), now)
        while true {
            // The list's cancels are due before `earliestEnd`, so a turn that begins later has sent
            // them. Only such a turn may end the round, however long the writes take.
            let turn = now
            if let retry = try write(heard: heard) { end = min(end, max(earliestEnd, now + retry)) }
            if end <= turn { return }
            if nextCheck <= turn {
                if let lagging = lag.takeLagging() { serve(lagging) }
                // A node that begins to give lists ends the round too, so that they are compared.
                let expected = reconciler.knowsRegistry ? reconciler.digest : nil
                guard try pods.digest() == expected else { return }
                nextCheck = now + Self.checkInterval
                noteProgress()
            }
            let wait = min(nextCheck, reconciler.nextDue ?? .max) - now
            do {
                switch try watch.read(within: wait, { apply($0, isDeleted: $1) }) {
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

    /// A node that gives lists gets the next round. One that does not yet must have the pods before
    /// its consumers ask, but its lists are incomplete, so it is only backfilled.
    private mutating func serve(_ lagging: LagWatch.Lagging) {
        do {
            if try lagging.pods.digest() == nil {
                try backfill(lagging)
            } else {
                pods.registry.prefer(lagging.node)
            }
        } catch {
            log.reportOnce("\(error)")
        }
    }

    /// Events wait meanwhile, so that no write here is later than a newer one elsewhere. What does
    /// not fit into `backfillTime` follows when the node is next found lagging.
    private mutating func backfill(_ lagging: LagWatch.Lagging) throws(CommandFailure) {
        guard let held = try lagging.pods.read(partial: true) else { return }
        var writes = reconciler.backfill(for: held)[...]
        let end = now + Self.backfillTime
        while !writes.isEmpty, now < end {
            let batch = Array(writes.prefix(ImportedPods.writesAtOnce))
            writes.removeFirst(batch.count)
            try lagging.pods.write(batch) { write, refusal in
                guard let refusal else { return }
                log.reportOnce("\(write.key.app): \(refusal.failure) (at \(lagging.node))")
            }
        }
    }

    private mutating func reportProblems() {
        if reconciler.conflicts.isRepeating {
            log.reportOnce(
                "something keeps undoing the writes of \(pods.source): make sure that no other "
                    + "importer has this --cluster for the same namespaces")
        }
        if pods.env == naming.otherEnv { review.unusedFlags(naming).forEach { log.reportOnce($0) } }
    }

    private mutating func noteProgress() {
        backoff.reset()
        log.noteSuccess()
    }

    private mutating func apply(_ object: JSONTree, isDeleted: Bool) {
        var slice = EndpointSlice(object, naming)
        if isDeleted { slice.members = [] }
        if let problem = review.add(slice, naming, env: pods.env) { log.reportOnce(problem) }
        if naming.env(for: slice.namespace) != pods.env {
            slice.members = []
        } else if let problem = slice.problem {
            log.reportOnce(problem)
        }
        reconciler.apply(slice, at: now)
    }

    /// Returns after how long a new round is due for refused pods; nil if there are none.
    private mutating func write(heard: Instant) throws(CommandFailure) -> TimeSpan? {
        var retry: TimeSpan?
        // No events are read meanwhile, so no pod's grace may run out.
        let began = now
        var writes = reconciler.takeWrites(at: began)
        while !writes.isEmpty {
            try pods.write(exchange(&writes, with: [])) { write, refusal in
                if let next = reconciler.note(write, isDone: refusal == nil) { writes.append(next) }
                guard let refusal else { return }
                log.reportOnce("\(write.key.app): \(refusal.failure)")
                let pause = refusal.isTemporary ? Self.checkInterval : TimeSpan.minute
                retry = min(retry ?? .max, pause)
            }
            if writes.isEmpty { writes = reconciler.takeWrites(at: began) }
        }
        if reconciler.keptCount > 0 {
            log.reportOnce(
                "no Service has the label \(EndpointSlice.label), so \(reconciler.keptCount) pods "
                    + "stay registered. Check the cluster and the namespace, or give "
                    + "--allow-mass-cancel")
        }
        lag.expect(reconciler.digest)
        metrics.update(reconciler, of: pods.env, heard: heard)
        return retry
    }
}
