/// Keeps dead instances from coming back.
///
/// If a client dies, the lease of its instance runs out on every node. But the instance could come
/// back from a node that was stopped for a while (by SIGSTOP, a debugger, a machine that slept).
/// Such a node has heard from no client, so it cannot tell which of them are dead. Four rules
/// prevent that:
///
/// 1. After a stop, and after its start, a node evicts nothing for one lease (`Leases`).
/// 2. Input that a node reads in the first second after a stop may have waited as long as the stop
///    lasted, and counts as that old (`inputAge`).
/// 3. A node remembers the instances that it has evicted. It takes one in again only if its client
///    has been heard of since. In a comparison it tells the others, which then evict the instance
///    too, unless the client renews there.
/// 4. Requests whose client has hung up meanwhile are not carried out. The server sees to that.
extension Node {
    /// A past stop of the whole process.
    struct Stall {
        let end: Int64
        let length: Int64
        /// The last call to another node that was made before the end of the stop. Answers to later
        /// calls have not waited.
        let lastCall: UInt64
    }

    /// Merges a record that says that another node has evicted the instance.
    mutating func mergeEviction(_ record: Record, _ slot: UInt32?, at now: Moment) -> Merged {
        guard let slot else { return .same }
        let silence = leases.silence(of: slot, at: now.monotonic)
        // The client has renewed here, or at a node that told this one. Release 1.0 knows only the
        // node's lease, and would answer an older renewal with the eviction again.
        if silence < min(leases.overdueAfter(of: slot), settings.overdueAfter) {
            return .stale(self.record(at: slot, now.monotonic))
        }
        if silence < leases.length(of: slot) || leases.awaitsRenewals(at: now.monotonic) {
            return .same
        }
        effects.append(.note(.evictedElsewhere(record.key, silence: silence)))
        evict(slot, version: record.version, at: now)
        return .taken
    }

    /// Decides whether to take in an instance that is not here, and was perhaps cancelled or
    /// evicted. After a cancel its version must be newer. After an eviction there are two ways in:
    /// its client was heard of less than `overdueAfter` ago, or its version is newer and its client
    /// was heard of since the eviction. Returns the answer to the sender; nil if the instance may
    /// come in.
    mutating func refuseDead(
        _ key: InstanceKey, version: Int64, silence: Int64,
        _ declared: Declarations = Declarations(), at now: Moment
    ) -> Merged? {
        if let cancel = cancels.version(of: key, at: now.monotonic), cancel >= version {
            return .stale(self.cancel(of: key, version: cancel, at: now.monotonic))
        }
        if declared.lifetime == .permanent { return nil }
        guard let evicted = evictions.version(of: key, at: now.monotonic) else {
            // Some tombstones were dropped because there were too many. This instance may have had
            // one, so it may come in only after its client has renewed.
            let heard = now.monotonic - max(0, silence)
            let mayBeDead =
                cancels.mayHaveDropped(heard: heard) || evictions.mayHaveDropped(heard: heard)
            return mayBeDead ? .same : nil
        }
        var silence = silence
        // If this node was stopped, the message may be as old as the stop, which adds to the
        // silence. Not for a newer version: its client has registered again.
        if evicted >= version {
            silence = silence.addingSaturated(inputAge)
        }
        if (0..<declared.overdueAfter(usual: settings.overdueAfter)).contains(silence) {
            return nil
        }
        let age = evictions.age(of: key, at: now.monotonic)
        if evicted < version, silence <= age { return nil }
        evictions.raise(key, to: version)
        // Release 1.0 knows only the node's lease, and would answer with the instance again.
        if (0..<settings.overdueAfter).contains(silence), hasOlderPeers { return .same }
        return eviction(of: key, at: now).map { .stale($0) } ?? .same
    }

    /// The cancel or eviction of an instance that another node still holds; nil if none is known.
    func removal(of entry: Entries.Entry, at now: Moment) -> Record? {
        if let cancel = record(of: entry.key, at: now.monotonic), cancel.version >= entry.version {
            return cancel
        }
        let eviction = eviction(of: entry.key, at: now)
        return eviction.flatMap { $0.version >= entry.version ? $0 : nil }
    }

    /// The record that tells other nodes of an eviction here. Nil if this node was stopped a moment
    /// ago: it may itself be wrong about which clients are dead.
    private func eviction(of key: InstanceKey, at now: Moment) -> Record? {
        isBehindStop(at: now.monotonic) ? nil : tombstone(of: key, at: now)
    }

    // MARK: Stops

    /// Notices that the process was stopped: the node is called much later than it had asked for.
    mutating func noteStall(at now: Int64) {
        if hasStarted, lastStep < now - stallMin, nextDeadline ?? .max < now - stallMin {
            // Input that waited for the end of an earlier stop may still be waiting.
            let earlier = isBehindStop(at: lastStep) ? stall?.length ?? 0 : 0
            let length = (now - lastStep).addingSaturated(earlier)
            stall = Stall(end: now, length: length, lastCall: cluster.lastCall)
            leases.listeningSince = now
            // A client renews three times per lease: a shorter stop makes none look dead.
            if length >= settings.lease / 3 {
                leases.startListening(at: now)
                cluster.completeFrom = now.addingSaturated(settings.lease)
            }
            for peer in cluster.peers.indices {
                cluster.peers[peer].comparison = nil
                cluster.peers[peer].askSoon(at: now)
            }
        }
        lastStep = now
    }

    /// How late a step has to be to count as a stop. A busy machine is late too, but by less. With
    /// short leases, shorter stops matter.
    private var stallMin: Int64 {
        min(2 * Duration.second, max(settings.lease / 6, Duration.second / 2))
    }
    /// How long after a stop input may be old. By then all that waited in the sockets is read.
    private static let stallEcho = Duration.second

    /// Whether a stop ended a moment ago.
    func isBehindStop(at now: Int64) -> Bool {
        guard let stall else { return false }
        return now < stall.end + Node.stallEcho
    }

    /// How long the input may have waited for the end of a stop, nanoseconds.
    func age(of input: Input, at now: Int64) -> Int64 {
        guard let stall, isBehindStop(at: now) else { return 0 }
        if case .peerReplied(let call, _) = input, call > stall.lastCall { return 0 }
        return stall.length
    }
}
