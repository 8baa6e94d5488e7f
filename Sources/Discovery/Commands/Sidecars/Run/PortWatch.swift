internal import DiscoveryPlatform

/// Whether the program of `discovery run` has closed its port, by the probes so far.
struct PortWatch {
    static let pauseMilliseconds = 1_000

    /// The IP address that has accepted. Resolving a name again could hold up the renewals.
    var place: ServerAddress?
    private var refusals = 0
    /// Probes before the first registration.
    private var earlyCount = 0
    private var hasSeenOtherProgram = false

    /// One refusal may fall between the listeners of a program that reloads.
    var isClosed: Bool { refusals >= 2 }

    /// Why the program is not registered yet, once for each cause: at once for another program's
    /// port, and after a hundred probes for a closed one.
    mutating func causeOfDelay(_ state: ProgramPort.State) -> String? {
        if case .foreign = state {
            return exchange(&hasSeenOtherProgram, with: true)
                ? nil : "is another program's; for a proxy or a daemon, give --shared-port"
        }
        earlyCount += 1
        return earlyCount == 100 ? "does not accept connections" : nil
    }

    /// A time-out changes nothing: a busy program has a full backlog.
    mutating func note(_ state: ProgramPort.State) {
        switch state {
        case .open: refusals = 0
        case .refused, .foreign: refusals += 1
        case .unknown: break
        }
    }
}
