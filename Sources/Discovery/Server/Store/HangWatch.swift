internal import DiscoveryPlatform
internal import Synchronization

/// Tells other threads whether a write to a file has stalled.
struct HangWatch: ~Copyable, Sendable {
    /// Writes are small, so no working disk takes so long for one.
    static let usualSeconds = 20

    let seconds: Int
    /// When the write under way began, by the monotonic clock; 0 between writes.
    private let start = Atomic<UInt64>(0)

    init(seconds: Int = usualSeconds) { self.seconds = seconds }

    var isHung: Bool {
        let start = start.load(ordering: .relaxed)
        return start > 0 && Clocks.monotonic > start + UInt64(seconds) * 1_000_000_000
    }

    func begin() { start.store(Clocks.monotonic, ordering: .relaxed) }

    func end() { start.store(0, ordering: .relaxed) }
}
