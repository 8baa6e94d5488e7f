internal import CLibevent
internal import Glibc
internal import Synchronization

/// How other threads reach a loop. Any thread may call; no call waits for the loop.
package final class LoopHandle: Sendable {
    package typealias Action = @Sendable (EventLoop) -> Void

    /// Position of the loop in its group, and the `loop` of its tickets.
    package let index: Int
    /// An eventfd that is readable while actions may be waiting.
    let wakeDescriptor = eventfd(0, Int32(EFD_NONBLOCK) | Int32(EFD_CLOEXEC))
    private let actions = Mutex<[Action]>([])
    private let published = Mutex(LoopStatistics())

    init(index: Int) {
        self.index = index
        precondition(wakeDescriptor >= 0, "eventfd failed: errno \(errno)")
    }

    deinit { close(wakeDescriptor) }

    /// Lets the loop run the action in its next turn, after earlier actions of the same thread. A
    /// burst of actions costs one wake-up. An action that comes after the last turn is lost.
    ///
    /// The number of waiting actions has no limit: they come from threads whose own work is
    /// limited, and which could do nothing with a refusal.
    package func perform(_ action: @escaping Action) {
        let isFirst = actions.withLock { actions in
            actions.append(action)
            return actions.count == 1
        }
        if isFirst { eventfd_write(wakeDescriptor, 1) }
    }

    /// Runs the action with the loop's delegate, if the delegate has this type.
    package func perform<Delegate>(
        with: Delegate.Type, _ action: @escaping @Sendable (Delegate) -> Void
    ) {
        perform { if let delegate = $0.delegate as? Delegate { action(delegate) } }
    }

    /// Loop thread only.
    func takeActions() -> [Action] { actions.withLock { exchange(&$0, with: []) } }

    /// Answers a request of this loop; see `EventLoop.reply`.
    package func reply(_ ticket: Ticket, _ head: ReplyHead, _ body: SharedBody) {
        perform { $0.reply(ticket, head, body) }
    }

    /// Makes the loop take a turn soon.
    package func wake() { perform { _ in } }

    /// Opens the listeners that were configured as `opensLater`; open ones stay as they are. If one
    /// cannot be opened, the reason goes to `LoopLog` and the failure is counted. Call again to
    /// retry. `tell` is called on the loop's thread with whether all listeners are open, but never
    /// if the loop ends before.
    package func openListeners(_ tell: @escaping @Sendable (Bool) -> Void = { _ in }) {
        perform { tell($0.openListeners()) }
    }

    /// Shows the new certificate to everybody who connects from now on over TLS.
    /// `reserved`: another one for the reserved listeners.
    package func replaceCertificate(by certificate: Certificate, reserved: Certificate? = nil) {
        perform { loop in
            for listener in loop.listeners where listener.certificate != nil {
                listener.certificate = (listener.isReserved ? reserved : nil) ?? certificate
            }
        }
    }

    /// Sets the limits for requests and connections that begin from now on.
    package func replaceLimits(by limits: HTTPLimits) { perform { $0.replaceLimits(by: limits) } }

    /// Ends the loop: unanswered requests get 503, replies are sent, everything is freed.
    package func stop() { perform { $0.isStopping = true } }

    /// The loop's statistics after its last turn.
    package func statistics() -> LoopStatistics { published.withLock { $0 } }

    /// Loop thread only.
    func publish(_ statistics: LoopStatistics) { published.withLock { $0 = statistics } }
}
