/// The kinds of results. A pass, a warning and a failure are evidence. Silence says something of
/// the path to the instance, and a skipped run nothing at all.
package enum CheckOutcome: String, CaseIterable, Sendable {
    case passed, warned, failed, silent, skipped

    /// Orders the outcomes, for the options `failures` and `successes`.
    var severity: Health.State {
        switch self {
        case .passed: .passing
        case .warned, .skipped: .warning
        case .failed, .silent: .critical
        }
    }

    var finding: Finding {
        switch self {
        case .passed, .warned: .passing
        case .failed: .failing
        case .silent: .silent
        case .skipped: .unable
        }
    }
}
