/// Makes the snapshot of all instances. Each step copies some thousand instances, and renewals are
/// served in between.
///
/// A request that arrives while a copy is being made waits for the next one. So a response holds
/// every write that was acknowledged before the request arrived, and many cost as much as one.
struct FullCopy {
    struct Request {
        let id: RequestID
        /// Makes the outcome for an operator; nil for a query.
        var outcome: (@Sendable (RegistryView) -> Outcome)?
        /// See `Batch.places`.
        var permit: (any Sendable)?
    }

    /// Some twenty times as long as copying takes.
    private static let pausePerRow = TimeSpan.millisecond / 1_000
    /// Copying this many takes less than a millisecond.
    private static let slotsPerStepMax = 16_384

    /// Requests that wait for the next copy, and for the present one.
    private var waiting: [Request] = []
    private var served: [Request] = []
    private var rows: [RegistryView.Row] = []
    /// The first slot of the registry that has not been copied yet.
    private var next = 0
    /// How many copies have been made.
    private var number = 0
    /// Until when operators alone begin no copy. Browsers ask all the time.
    private var pausedUntil = Instant.min

    @inline(__always)
    var isIdle: Bool { waiting.isEmpty && served.isEmpty }

    @inline(__always)
    var nextDue: Instant? {
        if isIdle { return nil }
        return served.isEmpty && waiting.allSatisfy { $0.outcome != nil } ? pausedUntil : .min
    }

    mutating func request(_ request: Request) { waiting.append(request) }

    /// Copies the next instances, and responds once all have been copied.
    mutating func advance(_ registry: inout Registry, in step: inout Step) {
        guard let due = nextDue, due <= step.now else { return }
        if served.isEmpty {
            served = exchange(&waiting, with: [])
            rows.reserveCapacity(registry.instanceCount)
            registry.beginCopy()
        }
        let end = min(next + Self.slotsPerStepMax, registry.slots.count)
        for slot in next..<end {
            copy(Slot(UInt32(slot)), registry.slots)
        }
        next = end
        if end < registry.slots.count { return }
        // Some may be in the copy already. Readers of the copy keep one row for each instance.
        for slot in registry.endCopy() { copy(slot, registry.slots) }
        let view = RegistryView(
            rows: rows, number: number,
            attachment: registry.makeAttachment?(rows.count))
        for request in served {
            step.respond(to: request.id, request.outcome?(view) ?? .everything(view))
        }
        (served, rows, next, number) = ([], [], 0, number + 1)
        pausedUntil = step.now + view.rows.count * Self.pausePerRow
    }

    private mutating func copy(_ slot: Slot, _ slots: [Registry.Entry]) {
        let held = slots[Int(slot)]
        guard let instance = held.instance, !instance.isHidden else { return }
        rows.append(RegistryView.Row(instance: instance, renewed: held.renewed))
    }
}
