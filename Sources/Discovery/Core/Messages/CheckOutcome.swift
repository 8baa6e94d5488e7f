/// The kinds of results. A pass, a warning and a failure come from the instance. A time-out says
/// something of the path to the instance, and a skipped run nothing at all.
package enum CheckOutcome: String, CaseIterable, Sendable {
    case passed, warned, failed
    /// The raw value is a released label of a metric.
    case timedOut = "silent"
    case skipped

    /// Orders the outcomes, for the options `failures` and `successes`.
    var severity: Health.State {
        switch self {
        case .passed: .passing
        case .warned, .skipped: .warning
        case .failed, .timedOut: .critical
        }
    }

    var status: CheckStatus {
        switch self {
        case .passed, .warned: .passing
        case .failed: .failing
        case .timedOut: .timedOut
        case .skipped: .unable
        }
    }
}
