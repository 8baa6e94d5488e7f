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

    /// Returns whether the event is new.
    mutating func insert(_ event: JSONTree) -> Bool {
        if current.count == Event.countMax { previous = exchange(&current, with: []) }
        let hash = Self.fields.map { event[$0].json }.hashValue
        return !previous.contains(hash) && current.insert(hash).inserted
    }
}
