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

extension CheckRun.Result {
    /// The text continues the name of the check.
    var classified: (outcome: CheckOutcome, text: String) {
        switch self {
        case .connected, .status(200..<300): (.passed, "")
        case .status(429): (.warned, "answers 429")
        case .status(let code) where (300..<400).contains(code):
            (.warned, "answers \(code), and redirects are not followed")
        case .status(let code): (.failed, "answers \(code)")
        case .failed(let text): (.failed, text)
        case .silent(let text): (.silent, text)
        case .skipped(let text): (.skipped, "is not checked: \(text)")
        }
    }
}
