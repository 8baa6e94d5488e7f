/// Which results of a check pass, warn and fail.
extension CheckRun.Result {
    var outcome: CheckOutcome {
        switch self {
        case .connected, .status(200..<300): .passed
        case .status(429), .inconclusive: .warned
        case .status, .failed: .failed
        case .timedOut: .timedOut
        case .skipped, .interrupted: .skipped
        }
    }

    /// A reason never contains the body of a response, because consumers can read it.
    func reason(of check: Check) -> Reason {
        switch self {
        case .connected, .status(200..<300), .interrupted: .none
        case .status(let code): .check(check, status: code)
        case .inconclusive(let problem), .failed(let problem), .timedOut(let problem):
            .check(check, problem)
        case .skipped(let obstacle): .skipped(check, because: obstacle)
        }
    }
}
