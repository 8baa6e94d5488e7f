/// The apps of one env at one moment. Shares its instances with the registry.
package final class CatalogView: Sendable {
    package struct App: Sendable {
        package let key: AppKey
        let zones: [ZoneGroup]

        /// The instances of every status, sorted by zone and hostname.
        package var instances: [Instance] { zones.flatMap { $0.members.map(\.instance) } }
    }

    /// The timestamp that goes with these apps.
    package let latest: Int64
    /// Roughly the memory of the instances.
    package let byteCount: Int
    package let attachment: (any ViewAttachment)?
    /// Only for `Query.Scope.changes`.
    package let changes: RecentChanges?
    /// Tells the views apart that `filter` makes for different readers; 0 for the whole.
    package let audience: Int
    private let unsorted: [App]

    init(
        _ apps: [App], latest: Int64, changes: RecentChanges? = nil, audience: Int = 0,
        attachment: (any ViewAttachment)?
    ) {
        (self.changes, self.audience) = (changes, audience)
        unsorted = apps
        self.latest = latest
        self.attachment = attachment
        byteCount = apps.reduce(0) { sum, app in app.zones.reduce(sum) { $0 + $1.byteCount } }
    }

    /// Sorted by appid. Each use sorts anew, so the node leaves that to whoever encodes the view.
    package var apps: [App] {
        unsorted.sorted { one, other in
            one.key.packed[one.key.appid.range].lexicographicallyPrecedes(
                other.key.packed[other.key.appid.range])
        }
    }

    /// The same view with some of its apps.
    package func filter(for audience: Int = 0, _ isIncluded: (AppKey) -> Bool) -> CatalogView {
        var changes = changes
        changes?.all.removeAll { !isIncluded($0.key.app) }
        return CatalogView(
            unsorted.filter { isIncluded($0.key) }, latest: latest, changes: changes,
            audience: audience, attachment: nil)
    }

    func adding(_ changes: RecentChanges, attachment: (any ViewAttachment)?) -> CatalogView {
        CatalogView(unsorted, latest: latest, changes: changes, attachment: attachment)
    }
}
