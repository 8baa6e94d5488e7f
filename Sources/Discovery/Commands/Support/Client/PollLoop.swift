internal import DiscoveryClientRules
internal import DiscoveryPlatform
internal import DiscoveryWire
import Glibc

/// Paces the long polls of a command, and carries them through failures.
struct PollLoop {
    /// What to print after the first failure in a row; nil prints nothing.
    private let advice: String?
    /// From then on a failure is final.
    private let deadline: Deadline
    private(set) var isLost = false
    private var hasWorked: Bool
    private var pace = PollPace()

    /// `hasWorked`: whether an earlier request has shown that the command may read.
    init(advice: String?, hasWorked: Bool = false, until deadline: Deadline = .none) {
        (self.advice, self.hasWorked, self.deadline) = (advice, hasWorked, deadline)
    }

    /// Makes one poll, and waits as long as is due before the next. `poll` returns whether it has
    /// brought news. Throws only errors that would come again.
    mutating func run(_ poll: () throws(CommandFailure) -> Bool) throws(CommandFailure) {
        let began = ContinuousClock.now
        var outcome = PollPace.Outcome.failure
        do throws(CommandFailure) {
            outcome = try poll() ? .news : .noNews
            if isLost, advice != nil {
                StandardStream.error.write(line: "the registry answers again")
            }
            hasWorked = true
        } catch {
            if error.endsFollower(hasWorked: hasWorked) || deadline.millisecondsLeft == 0 {
                throw error
            }
            if !isLost, let advice {
                error.tell()
                StandardStream.error.write(line: advice)
            }
        }
        isLost = outcome == .failure
        var random = SystemRandomNumberGenerator()
        let time = ContinuousClock.now - began
        let pause = pace.pause(
            after: outcome, in: time, of: .seconds(Route.polls.seconds), using: &random)
        guard let pause else { return }
        usleep(UInt32(min(pause, .milliseconds(deadline.millisecondsLeft)) / .microseconds(1)))
    }
}
