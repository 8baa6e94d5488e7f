/// The instances in which a catalog differs from an earlier or a later one.
///
/// Instances are immutable and are compared by identity, so a diff misses nothing that an instance
/// shows. Pages and blocks that both catalogs share are not looked into.
package struct CatalogDiff {
    /// What a diff starts from: the apps of a view, without its attachment.
    package struct Base: Sendable {
        fileprivate var pages: [[CatalogView.App]] = []

        /// The empty catalog.
        package init() {}

        package init(_ view: CatalogView) { pages = view.pages.map(\.apps) }

        /// The memory without the instances.
        package var byteCount: Int {
            pages.reduce(0) { $0 + $1.count } * MemoryLayout<CatalogView.App>.stride
        }
    }

    /// At least one of the two instances is there.
    package struct Change {
        package let key: InstanceKey
        package let old: Instance?
        package let new: Instance?
    }

    package struct App {
        package let key: AppKey
        /// Nil if the app has gone.
        package let present: CatalogView.App?
        /// Sorted by zone and hostname.
        package let changes: [Change]
    }

    /// The apps that differ, sorted by appid and env.
    package private(set) var apps: [App] = []

    /// Nil if the instances that differ have more than `bytesMax`, by the larger of each pair.
    package init?(from base: Base, to view: CatalogView, bytesMax: Int = .max) {
        if base.pages.isEmpty, view.byteCount > bytesMax { return nil }
        var (before, after) = (base.pages, Base(view).pages)
        for index in 0..<min(before.count, after.count) where before[index] == after[index] {
            (before[index], after[index]) = ([], [])
        }
        var byteCount = 0
        for (key, old, new) in Self.unequal(before.flatMap(\.self), after.flatMap(\.self)) {
            let changes = Self.changes(from: old?.blocks ?? [], to: new?.blocks ?? [])
            for change in changes {
                byteCount += max(change.old?.byteCount ?? 0, change.new?.byteCount ?? 0)
            }
            if byteCount > bytesMax { return nil }
            if !changes.isEmpty { apps.append(App(key: key, present: new, changes: changes)) }
        }
        apps.sort { $0.key.precedes(before: $1.key) }
    }

    /// In the order of `InstanceKey.precedes`.
    package var changes: some Sequence<Change> { apps.lazy.flatMap(\.changes) }

    private static func unequal(_ old: [CatalogView.App], _ new: [CatalogView.App])
        -> [(key: AppKey, old: CatalogView.App?, new: CatalogView.App?)]
    {
        func hasStayed(_ index: Int) -> Bool {
            index < min(old.count, new.count) && old[index].key == new[index].key
        }
        var moved: [AppKey: CatalogView.App] = [:]
        for index in old.indices where !hasStayed(index) { moved[old[index].key] = old[index] }
        var pairs: [(key: AppKey, old: CatalogView.App?, new: CatalogView.App?)] = []
        for (index, app) in new.enumerated() {
            let before = hasStayed(index) ? old[index] : moved.removeValue(forKey: app.key)
            if before != app { pairs.append((app.key, before, app)) }
        }
        return pairs + moved.map { (key: $0.key, old: $0.value, new: nil) }
    }

    /// Walks both sorted lists at once.
    private static func changes(from old: [[ZoneGroup.Member]], to new: [[ZoneGroup.Member]])
        -> [Change]
    {
        var before = instances(of: old, besides: new)[...]
        var changes: [Change] = []
        for instance in instances(of: new, besides: old) {
            while let gone = before.first, gone !== instance,
                gone.key.precedes(before: instance.key)
            {
                changes.append(Change(key: gone.key, old: before.removeFirst(), new: nil))
            }
            let replaced = before.first?.key == instance.key ? before.removeFirst() : nil
            if replaced === instance { continue }
            changes.append(Change(key: instance.key, old: replaced, new: instance))
        }
        return changes + before.map { Change(key: $0.key, old: $0, new: nil) }
    }

    private static func instances(
        of blocks: [[ZoneGroup.Member]], besides others: [[ZoneGroup.Member]]
    ) -> [Instance] {
        let byFirst = Dictionary(others.map { (ObjectIdentifier($0[0].instance), $0) }) { $1 }
        return blocks.filter { byFirst[ObjectIdentifier($0[0].instance)] != $0 }
            .flatMap { $0.map(\.instance) }
    }
}

/// Arrays that share their storage are equal without a look at their elements.
extension CatalogView.App: Equatable {
    fileprivate var blocks: [[ZoneGroup.Member]] { zones.flatMap(\.blocks) }

    package static func == (one: Self, other: Self) -> Bool {
        one.key == other.key && one.zones.elementsEqual(other.zones) { $0.blocks == $1.blocks }
    }
}

extension ZoneGroup.Member: Equatable {
    static func == (one: Self, other: Self) -> Bool { one.instance === other.instance }
}
