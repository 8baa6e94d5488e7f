package import DiscoveryCore

/// One entry of a node's list of problems. Commands, the dashboard, the log and a metric all show
/// this list, so a new kind needs only its case here and its place in `Diagnosis`.
package struct Problem: Equatable, Sendable {
    /// `make docs` writes docs/reference/problems.md from the comments of the cases and `ending`.
    package enum Kind: String, CaseIterable, Sendable {
        /// The node is still copying the registry, withholds lists after its start, or stops.
        /// - Severity: warning
        /// - Forbids a restart: yes
        /// - Remedy: Wait.
        case notReady = "not_ready"
        /// Another node of the zone has the same `env.host`.
        /// - Severity: critical
        /// - Remedy: Give each node its own name.
        case nameTaken = "name_taken"
        /// A peer does not respond.
        /// - Severity: critical
        /// - Forbids a restart: within a zone
        /// - Remedy: Start the peer, repair the network, or remove the seed.
        case peerUnreachable = "peer_unreachable"
        /// A peer refuses every message.
        /// - Severity: critical
        /// - Forbids a restart: yes
        /// - Remedy: Make the node a seed of the peer. Compare `cluster.token`, env and release.
        case peerRefusing = "peer_refusing"
        /// A peer runs a release before 2.0, which may lose records or miss heartbeats.
        /// - Severity: critical
        /// - Forbids a restart: yes
        /// - Remedy: Upgrade all nodes to 2.0 first, or stop all nodes at once and upgrade them.
        case peerTooOld = "peer_too_old"
        /// The node refuses a caller that acts as a node.
        /// - Severity: critical for a bilibili node among the peers, else warning
        /// - Forbids a restart: if critical
        /// - Remedy: Add its address to the seeds or to `cluster.allow`. Compare `cluster.token`.
        case peerRefused = "peer_refused"
        /// Calls to or from a peer have kept failing for 30 s.
        /// - Severity: warning
        /// - Remedy: Check the peer's load and network.
        case peerUnsteady = "peer_unsteady"
        /// Writes or heartbeats between two nodes are over 10 s behind.
        /// - Severity: warning
        /// - Forbids a restart: within a zone
        /// - Remedy: Check the peer's load, and the link's bandwidth and MTU.
        case peerBehind = "peer_behind"
        /// For 10 s, over 15 % of the packets to a peer have been lost.
        /// - Severity: warning
        /// - Remedy: Check the network.
        case packetLoss = "packet_loss"
        /// A node's clock is over 10 s away from the median of all clocks.
        /// - Severity: warning
        /// - Remedy: Run NTP on all nodes.
        case wrongClock = "wrong_clock"
        /// The store cannot be written, has less than 1 MB of room, or is a minute behind.
        /// - Severity: critical
        /// - Forbids a restart: yes
        /// - Remedy: Repair the disk. The log has the error.
        case storeFailing = "store_failing"
        /// The node has lost its store, and may lack records.
        /// - Severity: critical
        /// - Remedy: Follow the advice in the log.
        case storeLost = "store_lost"
        /// A write without a lease has waited 2 s for the disk, and was acknowledged all the same.
        /// - Severity: warning
        /// - Remedy: Check the disk's load.
        case storeSlow = "store_slow"
        /// The node has an old store, and serves no client until its seeds have responded.
        /// - Severity: critical
        /// - Forbids a restart: yes
        /// - Remedy: Start the named seeds, or reload the node without them.
        case storeWaiting = "store_waiting"
        /// The node has set an outdated store aside, which may hold the only copy of a write.
        /// - Severity: warning
        /// - Remedy: Delete the file. To restore it also brings back what the cluster has removed.
        case storeSetAside = "store_set_aside"
        /// The audit file cannot be written.
        /// - Severity: critical
        /// - Remedy: Repair the file. The log has the error.
        case auditFailing = "audit_failing"
        /// The configuration, the ACL file or a file of `[tls]` would stop the next start.
        /// - Severity: critical
        /// - Forbids a restart: yes
        /// - Remedy: Run `discovery check-config`, and check the file's permissions.
        case cannotStart = "cannot_start"
        /// A changed ACL file, certificate or scheduler file is unusable, so the node keeps the old
        /// content.
        /// - Severity: warning
        /// - Forbids a restart: except for a scheduler file
        /// - Remedy: Correct the file. The log has the error.
        case fileIgnored = "file_ignored"
        /// For 10 s, nodes have differed in their ACLs, scheduler files, security settings or keys
        /// of `[registry]`.
        /// - Severity: critical for ACLs, otherwise warning
        /// - Remedy: Give all nodes the same files.
        case settingsDiffer = "settings_differ"
        /// An ACL, the certificate or a CA expires within 14 days, or for a short-lived
        /// certificate within a fifth of its lifetime.
        /// - Severity: warning, or critical after the expiry
        /// - Remedy: Renew or remove it.
        case expiring
        /// For 10 s or more, the ACLs have kept refusing the writes of an app.
        /// - Severity: warning
        /// - Remedy: Give the app's programs a token that may write it. The log names the callers.
        case writesRefused = "writes_refused"
        /// Self-preservation has paused evictions.
        /// - Severity: critical
        /// - Remedy: Check whether a rack or a link is down.
        case evictionsPaused = "evictions_paused"
        /// The checks of most machines in a zone time out.
        /// - Severity: critical
        /// - Remedy: Check whether a rack or a link is down.
        case massTimeout = "mass_timeout"
        /// An app has no serving instance.
        /// - Severity: critical, or warning if the app is drained and nobody reads it
        /// - Remedy: Run `discovery why`.
        case appDown = "app_down"
        /// For 10 s, most instances of an app have been failing or unreachable.
        /// - Severity: warning
        /// - Remedy: Run `discovery why`.
        case appDegraded = "app_degraded"
        /// An app fails open, so its unreachable instances stay listed.
        /// - Severity: critical
        /// - Remedy: Check whether a rack or a link is down.
        case appFailingOpen = "app_failing_open"
        /// A split or a scheduler file does not do what it says, or an app is exempt from an
        /// evacuation.
        /// - Severity: warning
        /// - Remedy: Change the rule, or start the missing instances.
        case ruleIneffective = "rule_ineffective"
        /// Services of Consul or Eureka are in a zone or an env without nodes.
        /// - Severity: warning
        /// - Remedy: Start a node there, or register the services again.
        case instancesStranded = "instances_stranded"
        /// A machine's maintenance keeps out a service that has registered later.
        /// - Severity: warning
        /// - Remedy: Find the machine with `discovery rules`.
        case maintenanceInherited = "maintenance_inherited"

        /// How long the cause has to last before it is listed. A link is unsteady for 20 s after
        /// every restart, one late response makes a clock look slow, a burst loses packets, a
        /// change reaches the nodes one by one, and new instances may fail until their first check.
        package var grace: TimeSpan {
            switch self {
            case .peerUnsteady: 30 * TimeSpan.second
            case .wrongClock, .packetLoss, .settingsDiffer, .appDegraded: 10 * TimeSpan.second
            default: .zero
            }
        }

        /// Whether the problem is about apps and their instances, and not about nodes.
        package var isOfApps: Bool {
            switch self {
            case .evictionsPaused, .massTimeout, .appDown, .appDegraded, .appFailingOpen,
                .ruleIneffective, .instancesStranded, .maintenanceInherited:
                true
            default: false
            }
        }

        /// Completes "It ends when".
        package var ending: String {
            switch self {
            case .notReady: "the node is ready, or has stopped"
            case .nameTaken: "each node has its own name"
            case .peerUnreachable: "the peer responds, or is neither a seed nor registered"
            case .peerRefusing: "the peer accepts a message"
            case .peerTooOld: "the peer runs release 2.0 or later, or has left"
            case .peerRefused: "the node has refused no such write for 45 s"
            case .peerUnsteady, .packetLoss: "the link has recovered"
            case .peerBehind: "the nodes have caught up"
            case .wrongClock: "the clocks agree"
            case .storeFailing, .auditFailing: "the node can write the file"
            case .storeLost:
                "a peer has sent the whole registry, or you restore a backup or accept the loss"
            case .storeSlow: "no write has waited so long for a minute"
            case .storeWaiting: "a seed that is in service responds, or all seeds do"
            case .storeSetAside: "you delete or restore the file"
            case .cannotStart, .fileIgnored: "the node can use the file"
            case .settingsDiffer: "all nodes run with the same settings"
            case .expiring: "the node has read the renewed file"
            case .writesRefused: "no such write has been refused for 2 minutes"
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

    /// The node that the cause names. Causes that differ only in this name are said once.
    package let node: String
    /// Examples that follow the cause. A reader gets those that it may read.
    package var apps: [AppKey]
    /// When the node first saw the problem.
    package var begin: WallTime?

    /// `node`: nil if it is the subject.
    package init(
        _ kind: Kind, _ subject: String, _ severity: Severity, blocksRestart: Bool = false,
        app: AppKey? = nil, node: String? = nil, apps: [AppKey] = [], _ cause: String,
        remedy: String
    ) {
        (self.kind, self.subject, self.severity) = (kind, subject, severity)
        (self.cause, self.remedy) = (cause, remedy)
        (self.blocksRestart, self.app) = (blocksRestart, app)
        (self.node, self.apps) = (node ?? (kind.isOfApps ? "" : subject), apps)
    }
}
