/// Names one state of one list on one run of one node.
package struct Cursor: Equatable, Sendable {
    /// A hash of the node's id, the app and the filter.
    package var list: UInt64
    /// The number of the app's last change. Numbers are counted across apps, and never used again.
    package var change: UInt64

    package init(list: UInt64, change: UInt64) { (self.list, self.change) = (list, change) }

    /// The cursor of a client that has no list yet.
    package static var none: Cursor { Cursor(list: 0, change: 0) }
}

/// What turns the list of the cursor `base` into that of an `AppView`.
package struct Delta: Sendable {
    package let base: Cursor
    /// The instances that are new or have changed, in the order of zone and hostname.
    package var changed: [RegistryView.Row] = []
    /// The changed instances that are not in the list. The base need not have had them.
    package var removed: [InstanceKey] = []
    /// Whether `AppView.schedule` replaces that of the base.
    package var hasSchedule: Bool
}
