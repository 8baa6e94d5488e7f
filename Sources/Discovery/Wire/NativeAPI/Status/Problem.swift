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

        /// Completes "It ends when".
        package var ending: String {
            switch self {
            case .notReady: "the node is ready, or has stopped"
            case .nameTaken: "each node has its own name"
            case .peerUnreachable: "the peer responds, or is neither a seed nor registered"
            case .peerRefusing: "the peer accepts a message"
            case .peerRefused: "the node has refused no such write for 45 s"
            case .peerUnsteady, .packetLoss: "the link has recovered"
            case .peerBehind: "the nodes have caught up"
            case .wrongClock: "the clocks agree"
            case .storeFailing, .auditFailing: "the node can write the file"
            case .storeLost:
                "a peer has sent the whole registry, or you restore a backup or accept the loss"
            case .cannotStart, .fileIgnored: "the node can use the file"
            case .settingsDiffer: "both nodes run with the same settings"
            case .expiring: "the node has read the renewed file"
            case .evictionsPaused: "enough instances send heartbeats again, or are removed"
            case .massTimeout: "most machines of the zone respond again"
            case .appDown:
                "an instance is serving, or when none is failing, unreachable or drained and "
                    + "nobody has read the app for 15 minutes"
            case .appDegraded: "at most half of the instances are failing or unreachable"
            case .appFailingOpen: "enough instances are serving, or the mass time-out is over"
            case .ruleIneffective: "the rule does what it says, or is gone"
            case .instancesStranded: "a node is there, or the instances are gone"
            case .maintenanceInherited: "the maintenance ends, or the instance leaves the machine"
            }
        }
    }

    package enum Severity: String, CaseIterable, Sendable { case critical, warning }

    package let kind: Kind
    /// A node, an app or a rule. With the kind, it tells the problem from all others.
    package let subject: String
    package let severity: Severity
    /// What is wrong, and what to do about it.
    package let cause: String
    package let remedy: String
    /// Whether no node should be restarted while the problem lasts.
    package let blocksRestart: Bool
    /// The app that a reader needs the right to read.
    package let app: AppKey?

    package init(
        _ kind: Kind, _ subject: String, _ severity: Severity, blocksRestart: Bool = false,
        app: AppKey? = nil, _ cause: String, remedy: String
    ) {
        (self.kind, self.subject, self.severity) = (kind, subject, severity)
        (self.cause, self.remedy) = (cause, remedy)
        (self.blocksRestart, self.app) = (blocksRestart, app)
    }

    package var text: String { "\(cause): \(remedy)" }
}
