internal import DiscoveryCore
internal import DiscoveryWire

/// The events that a command has printed lately. A node repeats the last minute to a reader that
/// comes from another node, and a restarted node may have recorded a registration a second time.
struct PrintedEvents {
    /// Without the author, which only some nodes know.
    private static let fields = [
        "time", "kind", "version", "env", "appid", "zone", "hostname", "rule",
    ]

    /// Two generations of hashes. Together they cover all events that a node remembers.
    private var current: Set<Int> = []
    private var previous: Set<Int> = []
    /// Whether the node is giving past events: at the start, and after a gap. At other times an
    /// equal event is new, such as the return of an instance that a partition has evicted.
    private var isReplaying = true

    /// The events of the pages that are to be printed, the oldest first.
    mutating func take(_ pages: [JSONTree]) -> [JSONTree] {
        let mayRepeat = isReplaying || pages.contains { $0["gap"] == .boolean(true) }
        isReplaying = mayRepeat && pages.last?["more"] == .boolean(true)
        // A node gives the events that it has learned of late on a later page.
        let events = pages.flatMap { $0["events"].items }.map {
            (time: $0["time"].integer, event: $0)
        }
        return events.sorted { $0.time < $1.time }.map(\.event).filter { insert($0) || !mayRepeat }
    }

    /// Returns whether the event is new.
    private mutating func insert(_ event: JSONTree) -> Bool {
        if current.count == Event.countMax { previous = exchange(&current, with: []) }
        let hash = Self.fields.map { event[$0].json }.hashValue
        return !previous.contains(hash) && current.insert(hash).inserted
    }
}
