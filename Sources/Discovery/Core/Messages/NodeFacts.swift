/// What the node contributes to its list of problems, all from one moment.
package struct NodeFacts: Sendable {
    package let report: NodeReport
    /// Whether a transfer of the registry is still arriving.
    package let isTransferring: Bool
    /// False while providers may still have to register again after an empty start.
    package let holdsAll: Bool
    /// The memory that instances take, and the most that they may.
    package let instanceBytes: (used: Int, limit: Int)
    /// This node, and then its peers of all zones.
    package let entries: [NodeEntry]
    /// The instances of `infra.discovery`.
    package let registered: [Instance]
    /// Only the apps that fail open, mostly fail, or have no serving instance.
    package var apps: AppCensus
    package let rules: TrafficListing
    package let stranded: [Census.Stranded]
    /// The seeds that have not responded; nil unless the node waits with an old store.
    package let awaitedSeeds: [String]?
    /// When a write has last been acknowledged after waiting for the disk in vain.
    package let lastUnstoredWrite: Instant
    /// Whether the caller may learn of an app.
    package private(set) var isReadable: @Sendable (AppKey) -> Bool = { _ in true }
    package private(set) var isLimited = false

    package mutating func limit(to isReadable: @escaping @Sendable (AppKey) -> Bool) {
        (self.isReadable, isLimited) = (isReadable, true)
    }
}
