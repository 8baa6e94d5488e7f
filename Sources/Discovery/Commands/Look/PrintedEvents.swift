internal import DiscoveryCore
internal import DiscoveryWire

/// The events that a command has printed lately. A node repeats the last minute to a reader that
/// comes from another node, and a restarted node may have recorded a registration a second time.
struct PrintedEvents {
    /// Two generations of hashes. Together they cover all events that a node remembers.
    private var current: Set<Int> = []
    private var previous: Set<Int> = []
    /// Whether the node is giving past events: at the start, and after a gap. At other times an
    /// equal event is new, such as the return of an instance that a partition has evicted.
    private var isReplaying = true

    /// The events of the pages that are to be printed, the oldest first.
    mutating func take(_ pages: [API.EventPage]) -> [API.Event] {
        let mayRepeat = isReplaying || pages.contains(where: \.hasGap)
        isReplaying = mayRepeat && pages.last?.hasMore == true
        // A node gives the events that it has learned of late on a later page.
        return pages.flatMap(\.events).sorted { $0.time < $1.time }.filter {
            insert($0) || !mayRepeat
        }
    }

    /// Returns whether the event is new. Its author does not count, because only some nodes know
    /// it.
    private mutating func insert(_ event: API.Event) -> Bool {
        if current.count == Event.countMax { previous = exchange(&current, with: []) }
        let names = [
            event.kindName, event.env, event.appid, event.zone, event.hostname, event.rule,
        ]
        let hash = (names + ["\(event.time.nanoseconds) \(event.version)"]).hashValue
        return !previous.contains(hash) && current.insert(hash).inserted
    }
}
