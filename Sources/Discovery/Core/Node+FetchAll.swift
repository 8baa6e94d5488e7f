/// Makes the snapshot of all instances. Each step copies some thousand instances, and renewals are
/// answered in between.
///
/// A request that arrives while a copy is being made waits for the next one. So an answer holds
/// every write that was answered before the request arrived, and many requests cost as much as one.
struct FullCopy {
    struct Asker {
        let id: RequestID
        /// Nil for a query.
        var inspection: Inspection?
        /// See `Batch.places`.
        var place: (any Sendable)?
    }

    /// Requests that wait for the next copy.
    var waiting: [Asker] = []
    /// Requests that are answered with the present copy.
    var askers: [Asker] = []
    var rows: [RegistryView.Row] = []
    var silences: [Int64] = []
    /// The first slot of the registry that has not been copied yet.
    var next = 0
    /// How many copies have been made.
    var number = 0

    /// Until when inspections alone begin no copy, monotonic. Browsers ask all the time.
    var pausedUntil = Int64.min

    var isIdle: Bool { waiting.isEmpty && askers.isEmpty }

    /// When there is something to copy, monotonic.
    var nextDue: Int64? {
        if isIdle { return nil }
        return askers.isEmpty && waiting.allSatisfy { $0.inspection != nil } ? pausedUntil : .min
    }
}

extension Node {
    /// Copies the next instances, and answers once all have been copied.
    mutating func copySome(at now: Moment) {
        guard let due = fullCopy.nextDue, due <= now.monotonic else { return }
        if fullCopy.askers.isEmpty {
            fullCopy.askers = fullCopy.waiting
            fullCopy.waiting = []
            fullCopy.rows.reserveCapacity(registry.instanceCount)
            fullCopy.silences.reserveCapacity(registry.instanceCount)
            registry.beginCopy()
        }
        let end = min(fullCopy.next + Node.slotsPerStepMax, registry.slots.count)
        for slot in fullCopy.next..<end { copy(slot, at: now) }
        fullCopy.next = end
        if end < registry.slots.count { return }
        // Some may be in the copy already. Readers of the copy keep one row for each instance.
        for slot in registry.endCopy() { copy(Int(slot), at: now) }
        let view = RegistryView(
            rows: fullCopy.rows, silences: fullCopy.silences, number: fullCopy.number,
            attachment: registry.makeAttachment?(fullCopy.rows.count))
        for asker in fullCopy.askers {
            let outcome: Outcome =
                asker.inspection.map { .inspection($0, view) } ?? .everything(view)
            effects.append(.answer(asker.id, outcome))
        }
        fullCopy = FullCopy(waiting: fullCopy.waiting, number: fullCopy.number + 1)
        fullCopy.pausedUntil = now.monotonic + Int64(view.rows.count) * Node.pausePerRow
    }

    private mutating func copy(_ slot: Int, at now: Moment) {
        let held = registry.slots[slot]
        guard let instance = held.instance, !instance.isHidden else { return }
        fullCopy.rows.append(RegistryView.Row(instance: instance, renewed: held.renewed))
        fullCopy.silences.append(leases.silence(of: UInt32(slot), at: now.monotonic))
    }

    /// Nanoseconds: some twenty times as long as copying takes.
    private static let pausePerRow: Int64 = 1_000
    /// Copying this many takes less than a millisecond.
    private static let slotsPerStepMax = 16_384
}
