/// Keeps a consumer from asking too often, whatever the nodes answer.
package struct PollPace: Sendable {
    package enum Outcome: Sendable {
        /// The answer told the consumer something new.
        case news
        case noNews
        case failure
    }

    private var backoff = Backoff()
    /// How many answers in a row came quickly and had news.
    private var quickAnswers = 0

    /// After this many quick answers in a row, there is a pause after each further one.
    private static let burst = 10
    private static let burstPause = Duration.milliseconds(50)
    /// A node holds a poll while there is no news. After an answer without news that came sooner
    /// than this, the consumer waits. Otherwise it would poll without end.
    private static let heldMin = Duration.seconds(1)

    package init() {}

    /// How long to wait before the next poll; nil if not at all. `time`: how long the last poll
    /// took. `timeMax`: how long it could have taken.
    package mutating func pause(
        after outcome: Outcome, in time: Duration, of timeMax: Duration,
        using random: inout some RandomNumberGenerator
    ) -> Duration? {
        switch outcome {
        case .news:
            backoff.reset()
            quickAnswers = time < PollPace.burstPause ? quickAnswers + 1 : 0
            return quickAnswers > PollPace.burst ? PollPace.burstPause : nil
        case .noNews where time >= min(PollPace.heldMin, timeMax / 4):
            backoff.reset()
            quickAnswers = 0
            return nil
        case .noNews, .failure: return backoff.pause(using: &random)
        }
    }
}
