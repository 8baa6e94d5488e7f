/// The instances of this node's zone whose `ZoneResult` has changed, in order. Read from its
/// beginning, the log names every instance that is down.
struct ZoneResultLog {
    private static let spareCount = 1_024
    private static let keyBytes = 96

    private var keys: [InstanceKey] = []
    /// Never walked.
    private var latest: [InstanceKey: (position: Int, isDown: Bool)] = [:]
    private var downCount = 0
    /// The highest `downCount` of the epoch.
    private var peak = 0
    private(set) var end = ZoneResultPosition()

    init(id: NodeID) { end.epoch = ByteHash.join(id.rawValue, 1) }

    var byteCount: Int { keys.count * Self.keyBytes }

    /// Nil if the instance comes again later.
    subscript(position: Int) -> InstanceKey? {
        latest[keys[position]]?.position == position ? keys[position] : nil
    }

    mutating func append(_ key: InstanceKey, isDown: Bool) {
        // Readers begin anew after a compaction, so the log has room for a whole outage.
        if keys.count >= 4 * peak + Self.spareCount { compact() }
        let old = latest.updateValue((keys.count, isDown), forKey: key)
        keys.append(key)
        downCount += (isDown ? 1 : 0) - (old?.isDown == true ? 1 : 0)
        (peak, end.count) = (max(peak, downCount), keys.count)
    }

    private mutating func compact() {
        keys = keys.indices.compactMap { self[$0] }.filter { latest[$0]?.isDown == true }
        latest = Dictionary(uniqueKeysWithValues: keys.enumerated().map { ($1, ($0, true)) })
        (peak, end.epoch) = (downCount, ByteHash.join(end.epoch, 1))
    }
}
