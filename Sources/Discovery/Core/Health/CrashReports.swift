/// The crashes that this node or a peer has found.
///
/// A crash report is a record beside one version of its instance, and holds until the client's next
/// heartbeat. Renewals reach all nodes anyway, so no record says that an instance has recovered. A
/// crash report is not stored: anti-entropy sends it again.
struct CrashReports {
    struct Report {
        let failure: Health
        /// When the ports last refused.
        var time: Instant
        /// For a crash that this node has found: the heartbeat before it.
        var lastHeartbeat: Instant?
    }

    private var reports: [Slot: Report] = [:]
    private(set) var digests = SlotDigests()

    @inline(__always)
    var isEmpty: Bool { reports.isEmpty }
    /// In ascending order.
    var slots: [Slot] { reports.keys.sorted() }
    /// For counting only: the order differs from run to run.
    var unorderedSlots: [Slot] { Array(reports.keys) }

    subscript(slot: Slot) -> Report? { reports.isEmpty ? nil : reports[slot] }

    mutating func insert(_ crash: Report, on key: InstanceKey, at slot: Slot) {
        reports[slot] = crash
        digests.insert(slot, digest: key.health.digest)
    }

    mutating func confirm(_ slot: Slot, at now: Instant) { reports[slot]?.time = now }

    /// Returns whether there was a crash report.
    mutating func remove(_ slot: Slot) -> Bool {
        digests.remove(slot)
        return !reports.isEmpty && reports.removeValue(forKey: slot) != nil
    }

    func record(on instance: Instance, at slot: Slot, now: Instant) -> Record? {
        self[slot].map {
            Record(
                key: instance.key.health, version: instance.version,
                kind: .critical(reason: $0.failure.reason), origin: $0.failure.observer,
                age: now - $0.time)
        }
    }
}
