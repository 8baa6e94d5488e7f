package import DiscoveryCore

/// One entry of a node's list of problems. Commands, the dashboard, the log and a metric all show
/// this list, so a new kind needs only its case here and its place in `Diagnosis`.
package struct Problem: Equatable, Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case notReady = "not_ready"
        case nameTaken = "name_taken"
        case peerUnreachable = "peer_unreachable"
        case peerRefusing = "peer_refusing"
        case peerRefused = "peer_refused"
        case peerUnsteady = "peer_unsteady"
        case peerBehind = "peer_behind"
        case packetLoss = "packet_loss"
        case wrongClock = "wrong_clock"
        case storeFailing = "store_failing"
        case storeLost = "store_lost"
        case auditFailing = "audit_failing"
        case cannotStart = "cannot_start"
        case fileIgnored = "file_ignored"
        case settingsDiffer = "settings_differ"
        case expiring
        case evictionsPaused = "evictions_paused"
        case massTimeout = "mass_timeout"
        case appDown = "app_down"
        case appDegraded = "app_degraded"
        case appFailingOpen = "app_failing_open"
        case ruleIneffective = "rule_ineffective"
        case instancesStranded = "instances_stranded"
        case maintenanceInherited = "maintenance_inherited"

        /// How long the cause has to last before it is listed. A link is unsteady for 20 s after
        /// every restart, one late response makes a clock look slow, a burst loses packets, and
        /// new instances may fail until their first check.
        package var grace: TimeSpan {
            switch self {
            case .peerUnsteady: 30 * TimeSpan.second
            case .wrongClock, .packetLoss, .appDegraded: 10 * TimeSpan.second
            default: .zero
            }
        }
    }

    package enum Severity: String, CaseIterable, Sendable { case critical, warning }

    package let kind: Kind
    /// A node, an app or a rule. With the kind, it tells the problem from all others.
    package let subject: String
    package let severity: Severity
    /// What is wrong, and what to do. It is the same at all nodes that see the problem.
    package let text: String
    /// Whether no node should be restarted while the problem lasts.
    package let blocksRestart: Bool
    /// The app that a reader needs the right to read.
    package let app: AppKey?

    package init(
        _ kind: Kind, _ subject: String, _ severity: Severity, blocksRestart: Bool = false,
        app: AppKey? = nil, _ text: String
    ) {
        (self.kind, self.subject, self.severity, self.text) = (kind, subject, severity, text)
        (self.blocksRestart, self.app) = (blocksRestart, app)
    }
}
