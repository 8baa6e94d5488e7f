/// A node's state in numbers, at one moment.
package struct NodeReport: Sendable {
    package let statistics: NodeStatistics
    package let instances: Census
    package let applications: Int
    package let waiters: Int
    package let tombstones: Int
    package let tombstonesDropped: Int
    package let drains: Int
    package let traffic: TrafficFigures
    package let health: HealthSummary
    package let expected: Int
    package let overdue: Int
    package let isSelfPreserving: Bool
    package let isProtectedAtStart: Bool
    package let withholding: WithheldLists?
    package let isStopping: Bool
    /// Whether the node does not listen yet, because it is still asking the other nodes what they
    /// hold.
    package let isJoining: Bool
    /// Whether every reachable node has acknowledged everything.
    package let isFlushed: Bool
    /// Records that the store has not written yet.
    package let unsaved: Int
    /// How long the store has been behind.
    package let savingLag: TimeSpan
    package let peers: [PeerReport]
    package let membersRefused: Int
}

package struct HealthSummary: Sendable {
    /// Instances.
    package let critical: Int
    package let warning: Int
    package let permanent: Int
    package let unlisted: Int
    package let suspected: Int
    /// Checks that this node makes, and runs of them that wait for a socket or for the rate limit.
    package let ownChecks: Int
    package let waitingChecks: Int
    /// Whether the checks of most machines of a zone time out.
    package let isInMassTimeout: Bool
    /// Instances, unlisted ones too. Has no entry for a count of 0.
    package let liveness: [Liveness: Int]
    package let appsFailingOpen: Int
}
