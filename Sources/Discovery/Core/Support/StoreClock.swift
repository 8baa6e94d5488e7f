/// The clock that the store was written by, as if it had run on.
///
/// If that is far ahead, the node's clock was wrong then or is wrong now, which only peers can
/// tell. Until they do, a write that follows such a row takes its version from here. It then beats
/// the row, and its version still says when it was made.
struct StoreClock {
    /// The greatest version in the store.
    let newest: WallTime
    let readAt: Instant

    /// Keeps these times apart from stored versions that the node has only raised by 1.
    static let gap = TimeSpan.second
    /// A version that is no further ahead than this may be of the clock in use.
    static let tolerance = TimeSpan.minute

    func time(at now: Instant) -> WallTime { newest + Self.gap + (now - readAt) }
}
