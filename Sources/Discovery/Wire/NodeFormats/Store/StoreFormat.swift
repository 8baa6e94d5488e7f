/// The layout of a store's file. Counted apart from the versions of the replication protocol.
///
/// Format 2 takes further fields, kinds of records and tables without a new number, because its
/// readers leave alone what they do not know. The number 3 is taken: see `Journal.fileVersion`.
package enum StoreFormat: Int64, CaseIterable, Sendable {
    /// Fixed fields. A node only reads this format, and migrates it.
    case v1 = 1
    /// Numbered fields.
    case v2 = 2

    package static let current = v2
}

extension WireLimits {
    /// Admits every instance that a node with any configuration may hold.
    package static var widest: WireLimits {
        var limits = WireLimits()
        limits.addrsMax = Int(UInt16.max)
        return limits
    }
}
