internal import DiscoveryCore

/// Finds the rows of the table `events` that the next fold deletes, by the rule of the node's ring.
struct SurplusEvents {
    /// The highest id in the table.
    var lastID: Int64 = 0
    /// The store keeps a little more than the ring. A start drops the rest again, and so learns
    /// which apps have lost events.
    private var quota = EventQuota(countMax: Event.countMax + Event.countMax / 50)
    private var ids: [Int64] = []

    /// The event is the row with `lastID`.
    mutating func note(_ event: Event) {
        if let dropped = quota.add(event, number: Int(lastID)) { ids.append(Int64(dropped.number)) }
    }

    mutating func take() -> [Int64] { exchange(&ids, with: []) }
}
