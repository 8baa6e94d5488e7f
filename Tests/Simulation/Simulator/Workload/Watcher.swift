import DiscoveryCore

/// A consumer: a chain of polls, each with the timestamp that the one before it brought.
struct Watcher {
    let index: Int
    let app: Int
    /// Empty: all zones.
    let zone: String
    /// Whether the consumer forgets its timestamp when it goes to another node, as most clients do.
    let resetsOnSwitch: Bool
    var host: Int
    var random: SplitMix64
    var serial = 0
    var latest: Int64 = 0
    var signature: UInt64?
    var hasInstances = false
    /// The process that gave the timestamp.
    var source: (host: Int, incarnation: Int)?
    /// When the consumer got its list.
    var listTime = TimeSpan.zero
    /// Whether a poll is under way, so that the consumer can hang up.
    var isPolling = false
    var answers = 0
}
