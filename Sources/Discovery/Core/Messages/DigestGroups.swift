/// One level of a comparison. The buckets form 64 groups of neighbours, so that two nodes exchange
/// only the digests of the groups that differ.
///
/// | | without `selection` | with `selection` |
/// |---|---|---|
/// | request | the total of each `ObservationKind` | the digest of each selected group |
/// | response | the digest of every group | the digests of the buckets in the selected groups |
package struct DigestGroups: Equatable, Sendable {
    /// One bit for each group.
    package var selection: UInt64
    package var digests: [UInt64]

    package init(selection: UInt64 = 0, digests: [UInt64]) {
        self.selection = selection
        self.digests = digests
    }
}
