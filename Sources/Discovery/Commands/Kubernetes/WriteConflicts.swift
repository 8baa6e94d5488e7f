/// Notices that something else keeps undoing the importer's writes, as a second importer with the
/// same name does.
struct WriteConflicts {
    /// After a partition, a pod may be wrong once at each of several nodes.
    private static let repeatsMin = 5
    private static let podsMax = 10_000

    /// How often each pod was found changed at a node since its last change in Kubernetes.
    private var counts: [Pod.Key: Int] = [:]
    private(set) var isRepeating = false

    mutating func note(_ undone: Set<Pod.Key>) {
        if counts.count >= Self.podsMax { counts = [:] }
        for key in undone.prefix(Self.podsMax / 2) { counts[key, default: 0] += 1 }
        isRepeating = undone.contains { counts[$0] ?? 0 >= Self.repeatsMin }
    }

    mutating func forget(_ key: Pod.Key) { counts[key] = nil }
}
