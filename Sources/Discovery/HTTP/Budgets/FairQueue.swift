/// A queue that is fair to each source. If two sources have elements waiting, each gets half of the
/// bytes, however many elements it has added.
///
/// The method is start-time fair queueing. The start of an element is the value of the clock, or
/// the end of the element before it from the same source if that is later. Its end is its start
/// plus its bytes. The element with the lowest start is next, and sets the clock to that start.
@usableFromInline
package struct FairQueue<Element> {
    /// Of two equal starts, the one that was added first is next.
    @usableFromInline typealias Rank = (start: Int, arrival: Int)

    /// A binary heap, the lowest rank first.
    @usableFromInline var entries: [(rank: Rank, element: Element)] = []
    /// The end of the last element of each source.
    @usableFromInline var ends: [SourceAddress: Int] = [:]
    /// The start of the element that was taken last.
    @usableFromInline var clock = 0
    @usableFromInline var arrivals = 0

    package init() {}

    @inlinable package var isEmpty: Bool { entries.isEmpty }

    @inlinable
    package mutating func add(_ element: Element, from source: SourceAddress, byteCount: Int) {
        let start = max(clock, ends[source] ?? 0)
        ends[source] = start + byteCount
        arrivals += 1
        entries.append(((start, arrivals), element))
        var index = entries.count - 1
        while index > 0, entries[index].rank < entries[(index - 1) / 2].rank {
            entries.swapAt(index, (index - 1) / 2)
            index = (index - 1) / 2
        }
    }

    @inlinable
    package mutating func next() -> Element? {
        if entries.isEmpty { return nil }
        entries.swapAt(0, entries.count - 1)
        let entry = entries.removeLast()
        siftDown()
        clock = entry.rank.start
        if entries.isEmpty { (ends, clock) = ([:], 0) }
        // A queue that is never empty must not remember every source that it has seen.
        if ends.count > 2 * entries.count + 1_024 { ends = [:] }
        return entry.element
    }

    @inlinable
    mutating func siftDown() {
        var (index, child) = (0, 1)
        while child < entries.count {
            if child + 1 < entries.count, entries[child + 1].rank < entries[child].rank {
                child += 1
            }
            if entries[index].rank < entries[child].rank { return }
            entries.swapAt(index, child)
            (index, child) = (child, 2 * child + 1)
        }
    }
}

extension FairQueue: Sendable where Element: Sendable {}
