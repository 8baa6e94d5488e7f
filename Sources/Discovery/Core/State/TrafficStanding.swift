/// How an instance counts for traffic. Failing open, splits, exemptions and guards all go by this.
///
/// Traffic rules are decided from the standing, so they have no part in it. An instance whose
/// standing `isUp` takes traffic unless `Instance.exclusion` names a rule.
package enum Standing: Sendable {
    case healthy
    /// Nothing speaks for or against the instance.
    case unknown
    /// The instance is unreachable, and up because its app fails open.
    case failingOpen
    /// A crash or a check keeps the instance out.
    case down
    /// Its client, its machine or an operator keeps the instance out, or it is a superseded copy.
    case withdrawn

    package var isUp: Bool { self != .down && self != .withdrawn }

    init(_ causes: [Cause], _ liveness: Liveness) {
        self = liveness == .healthy ? .healthy : liveness == .unreachable ? .failingOpen : .unknown
        for cause in causes {
            switch cause {
            case .evacuation, .split: break
            case .crash, .check: if isUp { self = .down }
            case .client, .maintenance, .override, .drain, .machine, .superseded: self = .withdrawn
            }
        }
    }
}
