/// The latest `CrashReport` of each instance that has one.
///
/// The end of a crash is kept too, so that it outranks the crash at a peer that has missed the end.
struct CrashReports {
    struct Entry {
        let health: Health
        /// When the report was made, at the latest.
        let time: Instant
        /// Whether the report keeps the instance out at this node. A crash that has arrived behind
        /// a later heartbeat does not, until this node's own probe confirms it.
        let isShown: Bool

        var isCrash: Bool { health.state == .critical }
    }

    private var crashes: [Slot: Entry] = [:]
    private var ends: [Slot: Entry] = [:]
    /// The digests of the crashes. Versions are left out, as in 2.0.
    private(set) var digests = SlotDigests()

    /// Whether no crash is reported.
    @inline(__always)
    var isEmpty: Bool { crashes.isEmpty }
    /// The instances with a reported crash, in ascending order.
    var slots: [Slot] { crashes.keys.sorted() }
    /// For counting only: the order differs from run to run.
    var shownSlots: [Slot] { crashes.compactMap { $1.isShown ? $0 : nil } }

    func crash(of slot: Slot) -> Entry? { crashes.isEmpty ? nil : crashes[slot] }

    func latest(of slot: Slot) -> Entry? { crash(of: slot) ?? (ends.isEmpty ? nil : ends[slot]) }

    /// The crash that keeps the instance out.
    func shown(of slot: Slot) -> Health? {
        crash(of: slot).flatMap { $0.isShown ? $0.health : nil }
    }

    mutating func insert(_ entry: Entry, on key: InstanceKey, at slot: Slot) {
        remove(slot)
        guard entry.isCrash else { return ends[slot] = entry }
        crashes[slot] = entry
        digests.insert(slot, digest: key.health.digest)
    }

    mutating func remove(_ slot: Slot) {
        digests.remove(slot)
        if !crashes.isEmpty { crashes[slot] = nil }
        if !ends.isEmpty { ends[slot] = nil }
    }

    func report(on instance: Instance, at slot: Slot, now: Instant) -> CrashReport? {
        latest(of: slot).map {
            CrashReport(health: $0.health, registered: instance.registered, age: now - $0.time)
        }
    }

    /// The report without its instance.
    func record(on instance: Instance, at slot: Slot, now: Instant) -> Record? {
        report(on: instance, at: slot, now: now).map {
            Record(
                key: instance.key.health, version: instance.version, kind: .crash($0),
                origin: $0.health.observer, age: $0.age)
        }
    }
}
