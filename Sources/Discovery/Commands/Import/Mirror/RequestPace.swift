internal import DiscoveryCore
internal import DiscoveryPlatform
internal import Synchronization

/// Spaces the requests of all threads to a source that limits their rate. The source's own clients
/// share that limit, so a refusal halves the rate at once, and the rate recovers slowly.
final class RequestPace: Sendable {
    private struct State {
        /// The time between two requests. Zero while the source refuses nothing.
        var gap = TimeSpan.zero
        var changed = Instant.longAgo
        var nextTurn = Instant.longAgo
        var hasSlowed = false
    }

    /// From 200 requests a second down to one, at which ten threads still beat their time-outs.
    private static let gaps = (least: 5 * TimeSpan.millisecond, most: TimeSpan.second)
    /// The rate doubles after so long without a refusal.
    private static let recoveryTime = 10 * TimeSpan.second

    private let state = Mutex(State())

    /// Blocks until a request may be sent. Returns when the wait began.
    func awaitTurn() -> Instant {
        let now = Clocks.now.monotonic
        let turn = state.withLock { state in
            if state.gap > .zero, now - state.changed > Self.recoveryTime {
                state.gap = state.gap > Self.gaps.least ? state.gap / 2 : .zero
                state.changed = now
            }
            let turn = max(now, state.nextTurn)
            state.nextTurn = turn + state.gap
            return turn
        }
        Clocks.sleep(for: turn - now)
        return now
    }

    /// `began`: from `awaitTurn`. A request that was spaced by an earlier gap says nothing about
    /// the present gap. Returns true for the first refusal.
    func slowDown(forRequestOf began: Instant) -> Bool {
        state.withLock { state in
            guard began >= state.changed else { return false }
            state.gap = min(max(2 * state.gap, Self.gaps.least), Self.gaps.most)
            state.changed = Clocks.now.monotonic
            return !exchange(&state.hasSlowed, with: true)
        }
    }
}
