/// The crashes that this node or a peer has found.
///
/// A crash report is a record beside one version of its instance, and holds until the client's next
/// heartbeat. Both travel as ages, so a delay makes them look later. Where that leaves their order
/// unknown, the node that has found the crash decides: it repeats its report, or withdraws it. A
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

    mutating func confirm(_ slot: Slot, at time: Instant) {
        if let known = self[slot]?.time, known < time { reports[slot]?.time = time }
    }

    /// Returns whether there was a crash report.
    mutating func remove(_ slot: Slot) -> Bool {
        digests.remove(slot)
        return !reports.isEmpty && reports.removeValue(forKey: slot) != nil
    }

    /// The report, or else its withdrawal: one without a reason, and older than any heartbeat.
    func record(on instance: Instance, at slot: Slot, now: Instant) -> Record {
        let report = self[slot]
        return Record(
            key: instance.key.health, version: instance.version,
            kind: .critical(reason: report?.failure.reason ?? .none),
            origin: report?.failure.observer ?? [],
            age: report.map { now - $0.time } ?? TimeSpan.day)
    }
}
