/// The crashes that this node or a peer has found.
///
/// A verdict is a record beside one version of its instance, and holds until the client is heard
/// again. Renewals reach all nodes anyway, so no record says that an instance has recovered. A
/// verdict is not stored: anti-entropy sends it again.
struct Verdicts {
    struct Verdict {
        let evidence: Health
        /// The time of `evidence.since`.
        let time: Instant
    }

    private var verdicts: [Slot: Verdict] = [:]
    private(set) var digests = SlotDigests()

    @inline(__always)
    var isEmpty: Bool { verdicts.isEmpty }
    var count: Int { verdicts.count }
    /// In ascending order.
    var slots: [Slot] { verdicts.keys.sorted() }
    /// For counting only: the order differs from run to run.
    var unorderedSlots: [Slot] { Array(verdicts.keys) }

    subscript(slot: Slot) -> Verdict? { verdicts.isEmpty ? nil : verdicts[slot] }

    mutating func insert(_ verdict: Verdict, on key: InstanceKey, at slot: Slot) {
        verdicts[slot] = verdict
        digests.insert(slot, digest: key.health.digest)
    }

    /// Returns whether there was a verdict.
    mutating func remove(_ slot: Slot) -> Bool {
        digests.remove(slot)
        return !verdicts.isEmpty && verdicts.removeValue(forKey: slot) != nil
    }

    func record(on instance: Instance, at slot: Slot, now: Instant) -> Record? {
        self[slot].map {
            Record(
                key: instance.key.health, version: instance.version,
                kind: .critical(reason: $0.evidence.reason), origin: $0.evidence.observer,
                silence: now - $0.time)
        }
    }
}
