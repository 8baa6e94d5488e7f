/// How much a node holds.
extension Node {
    package var instanceCount: Int { registry.instanceCount }

    /// Roughly the memory that the node takes, without the views.
    package var byteCount: Int {
        mutating get {
            registry.byteCount + registry.applicationCount * Node.applicationBytes
                + (watchers.subscriptionCount + catalogs.watchers.count) * Node.subscriptionBytes
                + (watchers.hiddenCount + catalogs.count) * Node.applicationBytes
                + (cancels.count + evictions.count) * Node.tombstoneBytes + vacancies.byteCount
                + checks.byteCount + registry.historyCount * History.entryBytes
                + externalIDs.byteCount + registry.changeLog.byteCount + lapsed.byteCount
                + suspicions.count * Node.suspicionBytes + amendments.count * Node.tombstoneBytes
        }
    }

    static let applicationBytes = 350
    private static let subscriptionBytes = 68
    /// The memory for an application that exists only because one poll waits for it.
    package static let askedAppBytes = applicationBytes + subscriptionBytes
    private static let tombstoneBytes = 250
    private static let suspicionBytes = 800

    package var applicationCount: Int { registry.applicationCount }
    package var waiterCount: Int { watchers.count + catalogs.watchers.count }
    package var tombstoneCount: Int { cancels.count }
    package var tombstonesDropped: Int { cancels.dropped + evictions.dropped }
    package var census: Census { registry.census }
    package var drainCount: Int { registry.drains.activeCount }
    package var isProtectedAtStart: Bool { protectedUntil != nil }
    package var isSelfPreserving: Bool { leases.overall.isProtected || leases.isAnyZoneProtected }
    package var overdueCount: Int { leases.overall.significant.overdue }
    package var expectedCount: Int { leases.overall.significant.expected }
}
