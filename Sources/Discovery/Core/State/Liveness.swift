/// Whether an instance is alive, as far as this node and its peers have observed. Each node derives
/// it; no record holds it. `Standing` says how each value counts for traffic rules.
package enum Liveness: CaseIterable, Comparable, Sendable {
    case healthy
    /// Nothing speaks for or against the instance, so it keeps its traffic.
    case unknown
    /// The instance takes traffic only while its app fails open.
    case unreachable
    case failing

    package var name: String {
        switch self {
        case .healthy: "healthy"
        case .unknown: "unknown"
        case .unreachable: "unreachable"
        case .failing: "failing"
        }
    }
}

extension Liveness {
    struct Observations: Equatable {
        /// What the reachable nodes of the instance's zone find with its declared checks. Without
        /// checks, what they find at a port that once accepted, unless heartbeats come in time.
        enum Probing {
            /// No node can call the instance, or none has a reason to.
            case impossible
            case answers
            /// A check times out, or a TTL has expired, at every one of the nodes.
            case timesOut
            /// A refused connection or an error response, or a first pass that is still to come.
            case fails
        }

        var probing = Probing.impossible
        var hasCrashed = false
        var hasLeaseEnded = false
        /// No heartbeat has come since the instance's zone was lost, or fell a lease behind.
        var isOutOfReach = false
        /// The worst liveness among the records of the instance's machine.
        var machine = Liveness.healthy
        /// Whether such a record keeps the machine's services out of the lists.
        var isMachineOut = false
    }

    /// The first case that fits applies.
    init(_ seen: Observations) {
        if seen.hasCrashed || seen.probing == .fails || seen.machine == .failing {
            self = .failing
        } else if seen.probing == .timesOut || (seen.machine == .unreachable && seen.isMachineOut) {
            self = .unreachable
        } else if (seen.hasLeaseEnded && seen.probing == .impossible) || seen.isOutOfReach
            || seen.machine == .unreachable
        {
            self = .unknown
        } else {
            self = .healthy
        }
    }
}
