/// Makes the snapshot of all instances. Each step copies some thousand instances, and renewals are
/// served in between. Each app is copied as it was at one moment, so no rule shows in part.
///
/// A request that arrives while a snapshot is being made waits for the next snapshot. So a response
/// holds every write that was acknowledged before the request arrived, and many cost as much as
/// one.
struct RegistryViewBuilder {
    /// Copying this many takes less than a millisecond.
    private static let rowsPerStepMax = 8_192

    /// Requests that wait for the next snapshot, and for the present snapshot.
    private var waiting: [RequestID] = []
    private var served: [RequestID] = []
    private var rows: [RegistryView.Row] = []
    private var unlisted: [RegistryView.Row] = []
    /// The first app whose copy has not begun, and what is left of the app before it.
    private var nextApp = 0
    private var blocks: [[ZoneGroup.Member]] = []
    /// Counts the snapshots. It begins with the time, so that it grows when a node starts over.
    private var number: Int

    init(at now: Instant) { number = Int(now.nanoseconds) }

    @inline(__always)
    var isIdle: Bool { waiting.isEmpty && served.isEmpty }

    @inline(__always)
    var nextDue: Instant? { isIdle ? nil : .min }

    mutating func request(_ id: RequestID) { waiting.append(id) }

    /// Copies the next instances, and responds once all have been copied.
    mutating func advance(_ registry: Registry, in step: inout Step) {
        if served.isEmpty {
            served = exchange(&waiting, with: [])
            rows.reserveCapacity(registry.instanceCount)
        }
        guard copyNextRows(of: registry) else { return }
        let view = RegistryView(
            rows: rows, unlisted: unlisted, number: number,
            attachment: registry.makeAttachment?(rows.count))
        for id in served { step.respond(to: id, .everything(view)) }
        (served, rows, unlisted, nextApp, number) = ([], [], [], 0, number + 1)
    }

    /// Returns whether all apps are copied.
    private mutating func copyNextRows(of registry: Registry) -> Bool {
        var work = Self.rowsPerStepMax
        while work > 0 {
            if let block = blocks.popLast() {
                for member in block { copy(member, registry.slots[Int(member.slot)]) }
                work -= block.count
            } else if nextApp < registry.apps.count {
                for zone in registry.apps[nextApp].zones { blocks += zone.blocks }
                for instance in registry.apps[nextApp].unlisted.values {
                    unlisted.append(.init(instance: instance, renewed: instance.registered))
                }
                work -= 1 + registry.apps[nextApp].unlisted.count
                nextApp += 1
            } else {
                return true
            }
        }
        return false
    }

    /// The member's slot may have gone to another instance since the app's copy began.
    private mutating func copy(_ member: ZoneGroup.Member, _ held: Registry.Entry) {
        let instance = member.instance
        let isThere = held.instance === instance || held.instance?.key == instance.key
        let renewed = isThere ? held.renewed : instance.registered
        rows.append(RegistryView.Row(instance: instance, renewed: renewed))
    }
}
