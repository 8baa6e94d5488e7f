internal import DiscoveryCore
internal import DiscoveryProtocolKit

/// The `applications` of a whole env: all, or the delta.
struct EurekaCatalog: MaterializedList {
    struct Key: Comparable {
        let name: String
        let place: EurekaApp.Place

        static func < (one: Key, other: Key) -> Bool {
            one.name == other.name ? one.place < other.place : one.name < other.name
        }
    }

    /// The apps of the registry that have one name in capitals.
    private struct Group {
        var spellings: [CatalogView.App] = []
        var counts: [EurekaStatus: Int] = [:]
        /// The name as it is written, and the items. Nil if the app is not listed.
        var listed: (name: String, items: EurekaApp.Items)?
        var showsAllWeights = false
    }

    private let form: EurekaList
    var entries: EncodedList<Key>
    private var groups: [String: Group] = [:]
    private var counts: [EurekaStatus: Int] = [:]
    /// Only for a delta: the recent changes of each app, the latest first.
    private var recent: [String: [RecentChanges.Change]] = [:]
    private var isComplete = true

    init(_ form: EurekaList) {
        self.form = form
        entries = EncodedList(separator: form.format.separator)
    }

    var byteCount: Int {
        let changeCount = recent.values.reduce(0) { $0 + $1.count }
        return entries.byteCount + entries.count * 48 + groups.count * 400
            + changeCount * 24
    }

    var hash: String { EurekaStatus.hash(of: counts) }

    /// An app that was not in the delta is refilled as a whole.
    func extraWork(for diff: CatalogDiff) -> Int {
        guard form.kind == .delta, form.refillsApps else { return 0 }
        return diff.apps.reduce(0) { sum, app in
            let isListed = EurekaApp.name(of: app.key).flatMap { groups[$0]?.listed } != nil
            return sum + (isListed ? 0 : app.present?.byteCount ?? 0)
        }
    }

    mutating func apply(_ diff: CatalogDiff, leadingTo view: CatalogView, in memory: ListMemory)
        throws(MemoryShortage)
    {
        var names: Set<String> = []
        for app in diff.apps {
            guard let name = EurekaApp.name(of: app.key) else { continue }
            names.insert(name)
            var spellings = groups[name]?.spellings.filter { $0.key != app.key } ?? []
            if let present = app.present { spellings.append(present) }
            groups[name, default: Group()].spellings = spellings.sorted {
                $0.key.precedes(before: $1.key)
            }
        }
        if let changes = view.changes { names.formUnion(take(changes)) }
        for name in names.sorted() { try update(name, in: memory) }
    }

    /// Returns the names of the apps whose recent changes are others than before.
    private mutating func take(_ changes: RecentChanges) -> [String] {
        var (byName, names) = ([String: [RecentChanges.Change]](), [AppKey: String?]())
        var rest = changes.all[...]
        while let app = rest.first?.key.app {
            let run = rest.prefix { change in
                let key = change.key
                return app.packed.holdsSame(as: key.packed.span.extracting(key.application.range))
            }
            rest = rest.dropFirst(run.count)
            let name = names[app] ?? EurekaApp.name(of: app)
            names[app] = .some(name)
            if let name { byName[name, default: []] += run }
        }
        let old = exchange(&recent, with: byName)
        if exchange(&isComplete, with: changes.isComplete) != changes.isComplete {
            return Array(groups.keys) + byName.keys
        }
        return old.keys.filter { byName[$0] == nil }
            + byName.filter { name, new in
                old[name]?.elementsEqual(new) { $0.key == $1.key && $0.removed === $1.removed }
                    != true
            }.keys
    }

    private mutating func update(_ name: String, in memory: ListMemory) throws(MemoryShortage) {
        var group = groups.removeValue(forKey: name) ?? Group()
        let changes = recent[name] ?? []
        // Equal strings may differ in their bytes.
        let first = changes.last?.key.app ?? group.spellings.first?.key
        let app = EurekaApp(
            first.flatMap(EurekaApp.name) ?? name, group.spellings.flatMap(\.instances))
        recount(&group, app.instances)
        let isDelta = form.kind == .delta
        let isListed = !changes.isEmpty || !(app.instances.isEmpty || (isDelta && isComplete))
        var items: EurekaApp.Items = []
        if isListed {
            items =
                isDelta
                ? app.delta(changes, isComplete: isComplete, refills: form.refillsApps) : app.items
        }
        let isFramed = group.listed?.name.utf8.elementsEqual(app.name.utf8) == true
        let frame =
            isListed && !isFramed ? EurekaApp.frame(of: app.name, in: form.format) : nil
        if let frame {
            try entries.set(
                Key(name: name, place: .start), to: frame.start, as: .opening, in: memory)
        }
        let keepsSame = isFramed && group.showsAllWeights == app.showsAllWeights
        group.showsAllWeights = app.showsAllWeights
        try replace(group.listed?.items ?? [], by: items, of: app, keepsSame: keepsSame, in: memory)
        if let frame {
            try entries.set(Key(name: name, place: .end), to: frame.end, as: .closing, in: memory)
        } else if !isListed, group.listed != nil {
            entries.remove(Key(name: name, place: .start))
            entries.remove(Key(name: name, place: .end))
        }
        group.listed = isListed ? (app.name, items) : nil
        if isListed || !group.spellings.isEmpty { groups[name] = group }
    }

    private mutating func recount(_ group: inout Group, _ instances: [Instance]) {
        var own: [EurekaStatus: Int] = [:]
        let upCount = instances.count { $0.status == .up }
        own[.up] = upCount
        for instance in instances[upCount...] { own[EurekaStatus(of: instance), default: 0] += 1 }
        for (status, count) in group.counts { counts[status, default: 0] -= count }
        for (status, count) in own { counts[status, default: 0] += count }
        group.counts = own
    }

    /// Walks both sorted lists at once, and encodes the items that are new.
    private mutating func replace(
        _ old: EurekaApp.Items, by new: EurekaApp.Items, of app: EurekaApp, keepsSame: Bool,
        in memory: ListMemory
    ) throws(MemoryShortage) {
        var old = old[...]
        for (place, item) in new {
            while let gone = old.first?.place, gone != place, gone < place {
                entries.remove(Key(name: app.name, place: old.removeFirst().place))
            }
            if old.first?.place == place, old.removeFirst().item == item, keepsSame { continue }
            let bytes = app.bytes(of: item, in: form.format)
            try entries.set(Key(name: app.name, place: place), to: bytes, in: memory)
        }
        for (place, _) in old { entries.remove(Key(name: app.name, place: place)) }
    }
}

extension EurekaStatus {
    /// Clients compare this with their own counts after a delta, and fetch everything if it
    /// differs.
    static func hash(of counts: [EurekaStatus: Int]) -> String {
        counts.filter { $0.value > 0 }.map { "\($0.rawValue)_\($1)_" }.sorted().joined()
    }
}
