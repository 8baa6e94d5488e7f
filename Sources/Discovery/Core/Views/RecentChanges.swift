/// The instances that have changed or gone lately, for clients that ask for changes without a
/// cursor.
package struct RecentChanges: Sendable {
    /// Several times the usual pause between two requests of such a client.
    static let window = 3 * TimeSpan.minute
    static let countMax = 16_384

    package struct Change: Sendable {
        package let key: InstanceKey
        /// The instance as it was, if it was removed and the log had room for it.
        package let removed: Instance?
    }

    /// The latest first. An instance may be here more than once.
    package internal(set) var all: [Change]
    /// False if there were too many changes to remember: then any instance may have changed.
    package let isComplete: Bool
}

struct ChangeLog {
    /// Larger instances are kept only while the log has less than `roomyBytes`.
    private static let instanceBytesMax = 4 * 1024
    static let roomyBytes = 16 << 20

    private var entries = Queue<(change: RecentChanges.Change, time: Instant)>()
    /// The time of the last entry that was dropped.
    private var droppedUntil = Instant.min
    /// The time of the present step.
    var time = Instant(0)
    /// The memory of the removed instances.
    private(set) var byteCount = 0

    /// Drops up to two old entries, so that the log shrinks after a burst.
    mutating func append(_ key: InstanceKey, removed: Instance? = nil) {
        let fits = byteCount < Self.roomyBytes || removed?.byteCount ?? 0 <= Self.instanceBytesMax
        let removed = fits ? removed : nil
        entries.append((RecentChanges.Change(key: key, removed: removed), time))
        byteCount += removed?.byteCount ?? 0
        for _ in 0..<2 {
            guard let first = entries.first,
                entries.count > RecentChanges.countMax || first.time < time - RecentChanges.window
            else { return }
            _ = entries.popFirst()
            droppedUntil = first.time
            byteCount -= first.change.removed?.byteCount ?? 0
        }
    }

    func changes(in env: [UInt8]) -> RecentChanges {
        let start = time - RecentChanges.window
        var all: [RecentChanges.Change] = []
        for (change, time) in entries.all.reversed() {
            if time < start { break }
            let key = change.key
            if env.holdsSame(as: key.packed.span.extracting(key.env.range)) { all.append(change) }
        }
        return RecentChanges(all: all, isComplete: droppedUntil < start)
    }
}
