internal import Synchronization

/// How other threads reach a loop. Any thread may call; no call waits for the loop.
package final class LoopHandle: Sendable {
    /// Position of the loop in its group, and the `loop` of its tickets.
    package let index: Int
    let mailbox = LoopMailbox()
    private let published = Mutex(LoopStatistics())

    init(index: Int) { self.index = index }

    /// Lets the loop run the action in its next turn.
    package func perform(_ action: @escaping @Sendable (EventLoop) -> Void) { mailbox.post(action) }

    /// Hands over replies for tickets of this loop; they are written in its next turn.
    package func post(_ replies: [AddressedReply]) {
        if !replies.isEmpty { mailbox.post(replies) }
    }

    /// Hands over a message. The loop's delegate receives it in the next turn, after earlier
    /// messages of the same thread.
    ///
    /// The number of waiting messages has no limit, and neither has that of replies. They come from
    /// threads of this process whose own work is limited, and which could do nothing with a
    /// refusal. What is posted after the loop's last turn is lost.
    package func post(message: any Sendable) { perform { $0.delegate?.receivedMessage(message) } }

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
    package func replaceCertificate(by certificate: Certificate) {
        perform { loop in
            for listener in loop.listeners where listener.certificate != nil {
                listener.certificate = certificate
            }
        }
    }

    /// Applies to everything that begins from now on.
    package func replaceLimits(by limits: HTTPLimits) { perform { $0.replaceLimits(by: limits) } }

    /// Ends the loop: unanswered requests get 503, replies are sent, everything is freed.
    package func stop() { perform { $0.isStopping = true } }

    /// The loop's statistics after its last turn. `turnNanosecondsMax` is that of the longest turn
    /// since the last call.
    package func statistics() -> LoopStatistics {
        published.withLock { published in
            defer { published.turnNanosecondsMax = 0 }
            return published
        }
    }

    /// Loop thread only.
    func publish(_ statistics: LoopStatistics) {
        published.withLock { published in
            let longest = max(published.turnNanosecondsMax, statistics.turnNanosecondsMax)
            published = statistics
            published.turnNanosecondsMax = longest
        }
    }
}
