/// The apps of one env, or of all, at one moment. Shares its instances with the registry.
package final class CatalogView: Sendable {
    package struct App: Sendable {
        package let key: AppKey
        let zones: [ZoneGroup]
        var schedule: ZoneSchedule?
        package internal(set) var unlisted: [InstanceKey: Instance] = [:]

        package var byteCount: Int { zones.reduce(0) { $0 + $1.byteCount } }

        /// The zones of all instances, also the unlisted ones. A zone may occur several times.
        package var zoneNames: [ArraySlice<UInt8>] {
            let keys = zones.compactMap { $0.blocks.first?.first?.instance.key } + unlisted.keys
            return keys.map { $0.packed[$0.zone.range] }
        }

        /// The instances of every status, sorted by zone and hostname.
        package var instances: [Instance] { zones.flatMap { $0.members.map(\.instance) } }
    }

    /// Neighbouring apps. The views of a catalog share a page until one of its apps changes.
    struct Page: Sendable {
        static let size = 64

        let apps: [App]
        fileprivate let byteCount: Int
        fileprivate let schedulesDigest: UInt64

        init(_ apps: [App]) {
            self.apps = apps
            byteCount = apps.reduce(0) { $0 + $1.byteCount }
            schedulesDigest = apps.reduce(0) { $0 ^ ($1.schedule?.digest(of: $1.key) ?? 0) }
        }
    }

    /// Nil: all envs.
    package let env: [UInt8]?
    /// A later view of the node has a greater number.
    package let number: Int
    /// The timestamp that goes with these apps; 0 for all envs.
    package let latest: Int64
    /// Roughly the memory of the instances.
    package let byteCount: Int
    package let attachment: (any ViewAttachment)?
    /// Only for `Query.Scope.changes`.
    package let changes: RecentChanges?
    /// Tells the views apart that `filter` makes for different readers; 0 for the whole.
    package let audience: Int
    /// Most apps keep their position from one view to the next.
    let pages: [Page]

    init(
        _ pages: [Page], env: [UInt8]?, number: Int, latest: Int64, changes: RecentChanges? = nil,
        audience: Int = 0, attachment: (any ViewAttachment)?
    ) {
        (self.env, self.number, self.latest) = (env, number, latest)
        (self.changes, self.audience, self.attachment) = (changes, audience, attachment)
        self.pages = pages
        byteCount = pages.reduce(0) { $0 + $1.byteCount }
    }

    var unsorted: [App] { pages.flatMap(\.apps) }

    /// Sorted by appid and env. Each use sorts anew, so the node leaves that to whoever encodes
    /// the view.
    package var apps: [App] { unsorted.sorted { $0.key.precedes(before: $1.key) } }

    /// In no particular order.
    package var unlistedInstances: [Instance] { unsorted.flatMap(\.unlisted.values) }

    /// A hash of the schedules of all apps.
    package var schedulesDigest: UInt64 { pages.reduce(0) { $0 ^ $1.schedulesDigest } }

    /// The same view with some of its apps.
    package func filter(for audience: Int = 0, _ isIncluded: (AppKey) -> Bool) -> CatalogView {
        var changes = changes
        changes?.all.removeAll { !isIncluded($0.key.app) }
        return CatalogView(
            pages.map { Page($0.apps.filter { isIncluded($0.key) }) }, env: env, number: number,
            latest: latest, changes: changes, audience: audience, attachment: nil)
    }

    func adding(_ changes: RecentChanges, attachment: (any ViewAttachment)?) -> CatalogView {
        CatalogView(
            pages, env: env, number: number, latest: latest, changes: changes,
            attachment: attachment)
    }
}

extension AppKey {
    /// The order of `InstanceKey.precedes`: by appid, then by env.
    package func precedes(before other: AppKey) -> Bool {
        let (left, right) = (packed.span, other.packed.span)
        let (one, two) = (left.extracting(appid.range), right.extracting(other.appid.range))
        if !one.holdsSame(as: two) { return one.precedes(two) }
        return left.extracting(env.range).precedes(right.extracting(other.env.range))
    }
}
