/// What a node tells its peers of the removals before now, by which they judge an old store.
package struct RemovalHistory: Equatable, Sendable {
    /// See `Removals.forgottenUntil`.
    package var forgottenUntil: RecordVersion
    /// Whether the node knows what its cluster has removed and forgotten; see `Node.hasHistory`.
    package var hasHistory: Bool
    /// A node that has lost its store shows that the cluster is not new.
    package var hasLostStore = false

    package init(forgottenUntil: RecordVersion = .zero, hasHistory: Bool = false) {
        (self.forgottenUntil, self.hasHistory) = (forgottenUntil, hasHistory)
    }
}
