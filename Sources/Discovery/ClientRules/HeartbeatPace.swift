package import DiscoveryJSONAndForms

/// What a provider sends next to keep its instance registered, and when.
package struct HeartbeatPace: Sendable {
    package enum Step: Sendable { case register, renew }

    private var backoff = Backoff()

    package init() {}

    /// `code`: that of the response to `last`; nil if no node has responded. `interval`: the usual
    /// time between heartbeats. A failure is retried sooner, because a lease outlasts only two.
    package mutating func next(
        after last: Step, code: ResultCode?, interval: Duration,
        using random: inout some RandomNumberGenerator
    ) -> (step: Step, pause: Duration) {
        switch (last, code) {
        case (_, .success):
            backoff.reset()
            return (.renew, interval * Double.random(in: 0.9...1, using: &random))
        case (.renew, .notFound): return (.register, .zero)
        default: return (last, min(backoff.pause(using: &random), interval))
        }
    }
}
