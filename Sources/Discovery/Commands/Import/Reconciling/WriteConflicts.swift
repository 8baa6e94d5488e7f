/// Notices that something else keeps undoing the importer's writes, as a second importer with the
/// same name does.
struct WriteConflicts {
    /// After a partition, an instance may be wrong once at each of several nodes.
    private static let repeatsMin = 5
    private static let instancesMax = 10_000

    /// How often each instance was found changed at a node since its last change at the source.
    private var counts: [ImportKey: Int] = [:]
    private(set) var isRepeating = false

    mutating func note(_ undone: Set<ImportKey>) {
        if counts.count >= Self.instancesMax { counts = [:] }
        for key in undone.prefix(Self.instancesMax / 2) { counts[key, default: 0] += 1 }
        isRepeating = undone.contains { counts[$0] ?? 0 >= Self.repeatsMin }
    }

    mutating func forget(_ key: ImportKey) { counts[key] = nil }
}
