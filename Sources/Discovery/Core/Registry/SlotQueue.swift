/// Slots of the registry, first in, first out. A slot that is queued again keeps its place.
struct SlotQueue {
    typealias Entry = (slot: Slot, since: Instant)

    static var entryBytes: Int { MemoryLayout<Entry>.stride }

    /// One bit for each slot, set while the slot is queued.
    private var marks: [UInt64] = []
    /// Entries whose bit is cleared are skipped.
    private var entries = Queue<Entry>()
    private(set) var count = 0

    var isEmpty: Bool { count == 0 }
    /// No slot has waited for longer than since this time.
    var since: Instant? { isEmpty ? nil : entries.first?.since }

    /// Called for every heartbeat, so it must not allocate.
    mutating func append(_ slot: Slot, since time: Instant) {
        let (word, bit) = Self.place(of: slot)
        while marks.count <= word { marks.append(0) }
        if marks[word] & bit != 0 { return }
        // Skipped entries pile up while a peer is unreachable, and instances come and go.
        if entries.count >= 2 * count + 1_024 { merge([]) }
        marks[word] |= bit
        entries.append((slot, time))
        count += 1
    }

    /// Returns whether the slot was queued.
    @discardableResult
    mutating func remove(_ slot: Slot) -> Bool {
        let (word, bit) = Self.place(of: slot)
        guard word < marks.count, marks[word] & bit != 0 else { return false }
        marks[word] &= ~bit
        count -= 1
        while isEmpty, entries.popFirst() != nil {}
        return true
    }

    mutating func popFirst() -> Entry? {
        while let entry = entries.popFirst() { if remove(entry.slot) { return entry } }
        return nil
    }

    mutating func popAll() -> [Entry] { (0..<count).compactMap { _ in popFirst() } }

    /// Adds entries that may be older than the queued ones, each at the place of its age.
    mutating func merge(_ others: [Entry]) {
        for entry in (popAll() + others).sorted(by: { $0.since < $1.since }) {
            append(entry.slot, since: entry.since)
        }
    }

    @inline(__always)
    private static func place(of slot: Slot) -> (word: Int, bit: UInt64) {
        (Int(slot) >> 6, 1 << UInt64(slot.index & 63))
    }
}
