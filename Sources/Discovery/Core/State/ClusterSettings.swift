/// The settings about the other nodes that a node gets at its start.
package struct ClusterSettings: Sendable, Equatable {
    /// A node that the configuration names. It is never forgotten.
    package struct ConfiguredNode: Equatable, Sendable {
        /// host:port.
        package var address: String
        package var zone: String

        package init(address: String, zone: String) {
            self.address = address
            self.zone = zone
        }
    }

    /// Nodes of this zone and of others; this node itself may be among them.
    package var configured: [ConfiguredNode] = []
    /// Whether a seed is a host name that may stand for further nodes.
    package var hasSeedNames = false
    /// Nodes a cluster may have, configured and announced ones together.
    package var nodesMax = 256

    /// How long a registration, deregistration or update waits for the zone's reachable nodes to
    /// acknowledge.
    package var acknowledgementWait = 100 * TimeSpan.millisecond
    /// How long renewals are gathered before they are replicated. Each message costs time, and a
    /// lease is 450 times as long as this.
    package var renewalDelay = 200 * TimeSpan.millisecond
    /// Writes one outbox may hold. With more, the least urgent are left to anti-entropy.
    package var outboxMax = 100_000
    /// Writes and renewals in one `Exchange.changes`.
    package var batchCountMax = 1_024
    /// An `Exchange.changes` that has reached this many bytes takes no further record. So it is too
    /// large by one record at most.
    package var batchBytesMax = 64 * 1024

    /// How long a call to a near node may go without progress; see `PeerLink.patience`.
    package var callTimeout = 2 * TimeSpan.second
    /// How long a call may take in all, whatever progress it makes.
    package var callDurationMax = 40 * TimeSpan.second
    /// How long a start may wait for the other nodes in all.
    package var joinTimeout = 15 * TimeSpan.second
    /// An unreachable node is called again after this long, then after twice as long, up to the
    /// maximum: with `callTimeout`, nodes find each other within 4 s of the end of a partition.
    package var retryDelay = 250 * TimeSpan.millisecond
    package var retryDelayMax = 2 * TimeSpan.second
    /// How often two nodes compare what they hold.
    package var comparisonInterval = 10 * TimeSpan.second
    /// A response that has reached this many bytes takes no further record.
    package var replyBytesMax = 512 * 1024
    /// An `Exchange.entries` that has reached this many bytes takes no further bucket.
    package var entriesBytesMax = 64 * 1024
    /// A bucket whose keys have more bytes is not compared: `Exchange.entries` would be too large
    /// for a request.
    package var bucketBytesMax = 128 * 1024
    /// How many buckets the registry is compared in, each with a digest of its own. All nodes of a
    /// cluster need the same number.
    package var buckets = 4_096

    package init() {}
}
