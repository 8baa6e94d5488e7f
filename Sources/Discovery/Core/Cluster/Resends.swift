/// The observations that one peer is to be sent again. They wait here, so that they cannot overflow
/// the outbox. They are slots and not keys, so there are never more of them than instances.
struct Resends {
    var records = SlotQueue()
    var reports = SlotQueue()
    /// Buckets of observations whose slots are still to be queued.
    var buckets = BitSet()
    /// Finds the open ports and the heartbeats of TTL checks, for a peer that has started.
    var sweep = Sweep()
    /// The deregistered permanent instances, which go once to each process that lacks them.
    var tombstones = Queue<InstanceKey>()
    var tombstonesFor: NodeID?

    @inline(__always)
    var count: Int { records.count + reports.count }
    @inline(__always)
    var isGathering: Bool { !buckets.isEmpty || sweep.isRunning }

    /// The peer may become the relay again, and then gets only the rest of the tombstones.
    mutating func dropObservations() {
        self = Resends(tombstones: tombstones, tombstonesFor: tombstonesFor)
    }

    mutating func add(buckets more: some Sequence<Int>) {
        for bucket in more { buckets[bucket] = true }
    }
}
