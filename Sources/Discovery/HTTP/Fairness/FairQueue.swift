/// A queue that is fair to each source. If two sources have elements waiting, each gets half of the
/// bytes, however many elements it has added.
///
/// The method is start-time fair queueing. The start of an element is the value of the clock, or
/// the end of the element before it from the same source if that is later. Its end is its start
/// plus its bytes. The element with the lowest start is next, and sets the clock to that start.
package struct FairQueue<Element> {
    private typealias Entry = (start: Int, element: Element)

    /// Sorted by start, the lowest last: that is the next one.
    private var entries: [Entry] = []
    /// The end of the last element of each source.
    private var ends: [SourceAddress: Int] = [:]
    /// The start of the element that was taken last.
    private var clock = 0

    package init() {}

    package var isEmpty: Bool { entries.isEmpty }

    package mutating func add(_ element: Element, from source: SourceAddress, byteCount: Int) {
        let start = max(clock, ends[source] ?? 0)
        ends[source] = start + byteCount
        var (low, high) = (0, entries.count)
        while low < high {
            let middle = (low + high) / 2
            if entries[middle].start > start { low = middle + 1 } else { high = middle }
        }
        entries.insert((start, element), at: low)
    }

    package mutating func next() -> Element? {
        guard let entry = entries.popLast() else { return nil }
        clock = entry.start
        if entries.isEmpty { (ends, clock) = ([:], 0) }
        // A queue that is never empty must not remember every source that it has seen.
        if ends.count > 2 * entries.count + 1_024 { ends = [:] }
        return entry.element
    }
}

extension FairQueue: Sendable where Element: Sendable {}
