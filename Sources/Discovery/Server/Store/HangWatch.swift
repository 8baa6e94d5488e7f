internal import DiscoveryShared
internal import Synchronization

/// Tells other threads whether a write to a file has stalled.
struct HangWatch: ~Copyable, Sendable {
    /// Writes are small, so no working disk takes so long for one.
    private static let nanosecondsMax: UInt64 = 20_000_000_000

    /// When the write under way began, by the monotonic clock; 0 between writes.
    private let start = Atomic<UInt64>(0)

    var isHung: Bool {
        let start = start.load(ordering: .relaxed)
        return start > 0 && Clocks.monotonic > start + Self.nanosecondsMax
    }

    func begin() { start.store(Clocks.monotonic, ordering: .relaxed) }

    func end() { start.store(0, ordering: .relaxed) }
}
