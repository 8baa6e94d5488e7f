internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryWire

/// When a command gives up, however many nodes it has asked for how many things.
struct Deadline {
    static let none = after(milliseconds: 100 * 365 * 86_400_000)
    private static let variable = "DISCOVERY_TIMEOUT"

    let end: Instant

    static func after(milliseconds: Int) -> Deadline {
        Deadline(end: Clocks.now.monotonic + milliseconds * TimeSpan.millisecond)
    }

    /// The user's time-out, or else `seconds`. Nil: the command takes as long as it has work.
    static func usual(seconds: Int?) throws(CommandFailure) -> Deadline {
        guard let text = Environment[variable] else {
            return seconds.map { after(milliseconds: $0 * 1_000) } ?? .none
        }
        guard let time = TimeArgument(argument: text), (1...604_800_000).contains(time.milliseconds)
        else { throw .broken(Message.wrong(variable, JSONTree.quoted(text), mustBe: "like 10s")) }
        return after(milliseconds: time.milliseconds)
    }

    var millisecondsLeft: Int {
        Int(max(.zero, end - Clocks.now.monotonic) / TimeSpan.millisecond)
    }

    /// The milliseconds for one of `nodeCount` nodes that are still to be asked, besides a `hold`.
    /// Frozen nodes leave time for the others.
    func share(of seconds: Int, among nodeCount: Int = 1, hold: Int = 0) throws(CommandFailure)
        -> Int
    {
        let left = millisecondsLeft
        if left == 0 { throw .inconclusive("not asked, because the command's time is over") }
        return min(seconds * 1_000, left, 1 + hold + left / min(3, nodeCount))
    }
}
