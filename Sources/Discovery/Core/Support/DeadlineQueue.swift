/// Elements in the order of their deadlines. Adding is O(1) if deadlines come nearly in order, as
/// those of one fixed delay do. `TimerWheel` is for deadlines that move.
struct DeadlineQueue<Element> {
    private var entries = Queue<(element: Element, due: Instant)>()

    var count: Int { entries.count }
    @inline(__always)
    var isEmpty: Bool { entries.isEmpty }
    @inline(__always)
    var nextDue: Instant? { entries.isEmpty ? nil : entries.first?.due }
    var first: Element? { entries.first?.element }
    var all: [Element] { entries.all.map(\.element) }

    mutating func add(_ element: Element, due: Instant) {
        entries.insert((element, due)) { $0.due > due }
    }

    mutating func popDue(at now: Instant) -> Element? {
        nextDue ?? .max <= now ? entries.popFirst()?.element : nil
    }
}
