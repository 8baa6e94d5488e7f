/// The counters of a node. All numbers only grow.
package struct NodeStatistics: Equatable, Sendable {
    package var registrations = 0
    package var renewals = 0
    package var cancels = 0
    package var sets = 0
    package var evictions = 0
    /// Instances that this node's probes have made critical.
    package var crashes = 0
    /// Connections to instances, by their result.
    package var probesOpen = 0
    package var probesRefused = 0
    package var probesUnknown = 0
    /// Runs of TCP and HTTP checks.
    package var checks: [CheckOutcome: Int] = [:]
    /// Polls ended because something changed, after having waited.
    package var wokenByChange = 0
    /// Polls ended at their deadline.
    package var wokenByTimeout = 0
    /// Polls whose client hung up.
    package var wokenByHangUp = 0
    /// Polls ended because the node is about to stop.
    package var wokenByStop = 0
    /// Polls that did not have to wait.
    package var answeredAtOnce = 0
    /// Writes refused because the instances take all the memory that they may.
    package var refusedForMemory = 0
    /// Versions of other nodes refused for being too far ahead of this node's clock.
    package var refusedVersions = 0
    /// Writes that got their response before every reachable node of the zone had acknowledged
    /// them.
    package var acknowledgementsMissed = 0
    /// Instances that another node held in a newer version than this node sent it.
    package var conflicts = 0
    /// Writes and renewals that other nodes sent.
    package var recordsReceived = 0
    package var renewalsReceived = 0
}

extension NodeStatistics {
    mutating func countProbe(_ outcome: CheckOutcome) {
        switch outcome {
        case .passed, .warned: probesOpen += 1
        case .failed: probesRefused += 1
        case .timedOut, .skipped: probesUnknown += 1
        }
    }
}
