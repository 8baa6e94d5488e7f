/// The observations that one peer is to be sent again. They wait here, so that they cannot overflow
/// the outbox. They are slots and not keys, so there are never more of them than instances.
struct Resends {
    var records = SlotQueue()
    var reports = SlotQueue()
    /// Buckets of observations whose slots are still to be queued.
    var buckets = BitSet()
    /// Finds the open ports and the heartbeats of TTL checks, for a peer that has started.
    var sweep = Sweep()

    @inline(__always)
    var count: Int { records.count + reports.count }
    @inline(__always)
    var isGathering: Bool { !buckets.isEmpty || sweep.isRunning }

    mutating func add(buckets more: some Sequence<Int>) {
        for bucket in more { buckets[bucket] = true }
    }
}
