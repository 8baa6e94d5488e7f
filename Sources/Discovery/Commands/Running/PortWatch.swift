internal import DiscoveryShared

/// Whether the program of `discovery run` has closed its port, by the probes so far.
struct PortWatch {
    static let pauseMilliseconds = 1_000

    /// The IP address that has accepted. Resolving a name again could hold up the renewals.
    var place: Endpoint?
    private var refusals = 0

    /// One refusal may fall between the listeners of a program that reloads.
    var isClosed: Bool { refusals >= 2 }

    /// A time-out changes nothing: a busy program has a full backlog.
    mutating func note(_ state: Probe.State) {
        switch state {
        case .open: refusals = 0
        case .refused: refusals += 1
        case .unknown: break
        }
    }
}
