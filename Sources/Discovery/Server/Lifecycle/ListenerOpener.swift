internal import DiscoveryHTTP
internal import Dispatch
internal import Synchronization

/// Opens the node's listeners as soon as the node asks for that, unless it is stopped before.
final class ListenerOpener: Sendable {
    /// See the cases of `Effect` with these names.
    enum Cause { case waiting, joined }

    /// Returns false if a listener cannot be opened. `isFirst`: no call has returned true yet.
    typealias Action = @Sendable (Cause, _ isFirst: Bool) -> Bool

    private let queue = DispatchQueue(label: "discovery.opening")
    private let action = CallbackSlot<Action>()
    /// The latest cause, until the action has succeeded for it.
    private let state = Mutex<(cause: Cause?, isFirst: Bool)>((nil, true))
    private static let pause = DispatchTimeInterval.seconds(1)

    /// Sets what `begin` does, again and again until it succeeds. Call this before the node starts.
    func prepare(_ action: @escaping Action) { self.action.function = action }

    /// Does not wait for the action. This is called on the node's queue, and the action needs that
    /// queue and every loop.
    @Sendable func begin(_ cause: Cause) {
        queue.async { [self] in
            state.withLock { $0.cause = cause }
            attempt()
        }
    }

    private func attempt() {
        let (cause, isFirst) = state.withLock { $0 }
        guard let cause, let action = action.function else { return }
        if action(cause, isFirst) { return state.withLock { $0 = (nil, false) } }
        queue.asyncAfter(deadline: .now() + ListenerOpener.pause) { [self] in attempt() }
    }

    /// No listener is opened after this returns.
    func cancel() {
        action.function = nil
        queue.sync {}
    }
}
