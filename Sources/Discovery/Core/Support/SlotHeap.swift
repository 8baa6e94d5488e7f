/// A binary heap of slots, the lowest rank first. Any slot can change its rank or leave, in
/// O(log n).
struct SlotHeap<Rank: Comparable & Sendable> {
    private var entries: [(slot: UInt32, rank: Rank)] = []

    var first: (slot: UInt32, rank: Rank)? { entries.first }

    /// A rank of nil removes the slot, which must be in the heap. `places` says where each slot is,
    /// and may serve several heaps whose slots differ.
    mutating func set(_ slot: UInt32, to rank: Rank?, places: inout [Int32]) {
        while places.count <= slot { places.append(-1) }
        var hole = Int(exchange(&places[Int(slot)], with: -1))
        let entry = rank.map { (slot: slot, rank: $0) } ?? entries.removeLast()
        if hole < 0 {
            hole = entries.count
            entries.append(entry)
        }
        if hole == entries.count { return }
        while let next = neighbour(of: hole, toMakeWayFor: entry.rank) {
            entries[hole] = entries[next]
            places[Int(entries[hole].slot)] = Int32(hole)
            hole = next
        }
        entries[hole] = entry
        places[Int(entry.slot)] = Int32(hole)
    }

    /// The parent or the child that would be out of order if the hole got this rank.
    private func neighbour(of hole: Int, toMakeWayFor rank: Rank) -> Int? {
        if hole > 0, rank < entries[(hole - 1) / 2].rank { return (hole - 1) / 2 }
        var child = 2 * hole + 1
        if child + 1 < entries.count, entries[child + 1].rank < entries[child].rank { child += 1 }
        return child < entries.count && entries[child].rank < rank ? child : nil
    }
}
