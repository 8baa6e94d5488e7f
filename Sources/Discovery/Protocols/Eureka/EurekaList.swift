internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// Writes the responses to Eureka's reads.
struct EurekaList: ResponseEncoder {
    enum Kind: Hashable {
        case all, delta, app
        case vip(String, isSecure: Bool)
        case instance(id: [UInt8])
    }

    let kind: Kind
    let format: EurekaFormat
    /// Whether a delta replaces each app that has changed; see `refill`.
    var refillsApps = false

    /// An app as Eureka's clients hold it: by its name in capitals, with one instance for each ID.
    private struct App {
        let name: String
        var instances: [Instance] = []
        /// Only in a delta.
        var deleted: [RecentChanges.Change] = []
        /// Only in a delta: the instances that have not changed too.
        var all: [Instance] = []
    }

    private enum Item {
        case present(Instance, EurekaAction?)
        case gone(RecentChanges.Change)
        case marker(EurekaAction)
    }

    func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
        -> ResponseHead
    {
        let (apps, version): ([App], Int64)
        switch outcome {
        case .apps(let views, _):
            let groups = views.map { ($0.app, $0.zones.flatMap(\.rows).map(\.instance)) }
            (apps, version) = (Self.apps(groups), 0)
        case .catalog(let view):
            (apps, version) = (Self.apps(view.apps.map { ($0.key, $0.instances) }), view.latest)
        default: return StatusEncoder().encode(outcome, into: &body)
        }
        switch kind {
        case .instance(let id):
            guard let instance = apps.lazy.flatMap(\.instances).first(where: { $0.id == id[...] })
            else { return StatusEncoder().encode(.notFound(), into: &body) }
            body.bytes += format.document("instance", EurekaInstance(instance).tree(in: format))
        case .app:
            guard let app = apps.first else {
                return StatusEncoder().encode(.notFound(), into: &body)
            }
            try wrap("application", &body) { body throws(MemoryShortage) in
                try write(app, to: &body)
            }
        case .all: try write(apps, hashOf: apps, version, to: &body)
        case .delta: try write(Self.changed(apps, by: outcome), hashOf: apps, version, to: &body)
        case .vip(let vip, let isSecure):
            let serving = apps.map { app in
                let instances = app.instances.filter {
                    $0.mayServe(vip) && EurekaInstance($0).serves(vip: vip, isSecure: isSecure)
                }
                return App(name: app.name, instances: instances)
            }
            .filter { !$0.instances.isEmpty }
            try write(serving, hashOf: serving, version, to: &body)
        }
        return ResponseHead(status: 200, contentType: format.contentType)
    }

    /// Lists one instance for each ID, the first that is up. IDs repeat across zones and spellings,
    /// and a client that kept only one would never agree with the hash.
    private static func apps(_ groups: [(key: AppKey, instances: [Instance])]) -> [App] {
        var byName: [String: [Instance]] = [:]
        for (key, instances) in groups where isListed(key) {
            byName[name(of: key), default: []] += instances
        }
        return byName.sorted { $0.key < $1.key }.map { name, instances in
            var seen: Set<ArraySlice<UInt8>> = []
            let ordered =
                instances.filter { $0.status == .up } + instances.filter { $0.status != .up }
            return App(name: name, instances: ordered.filter { seen.insert($0.id).inserted })
        }
    }

    /// The apps of the registry itself are no services.
    private static func isListed(_ key: AppKey) -> Bool {
        !Node.isNodesApp(key.packed.span) && !MachineRecords.isRecord(key.packed.span)
    }

    private static func name(of key: AppKey) -> String {
        String(decoding: key.packed[key.appid.range], as: UTF8.self).uppercased()
    }

    /// Where the node has not remembered every change, all instances count as changed. A client
    /// that then keeps a deleted one finds that the hash differs.
    private static func changed(_ apps: [App], by outcome: Outcome) -> [App] {
        guard case .catalog(let view) = outcome, let changes = view.changes else { return apps }
        var ids: [String: [ArraySlice<UInt8>: RecentChanges.Change]] = [:]
        for change in changes.all.reversed() where isListed(change.key.app) {
            let key = change.key
            ids[name(of: key.app), default: [:]][key.packed[key.hostname.range]] = change
        }
        let present = Dictionary(apps.map { ($0.name, $0.instances) }) { $1 }
        let names = Set(ids.keys).union(changes.isComplete ? [] : Array(present.keys))
        return names.sorted().map { name in
            var changed = ids[name] ?? [:]
            let instances = (present[name] ?? []).filter {
                changed.removeValue(forKey: $0.id) != nil || !changes.isComplete
            }
            return App(
                name: name, instances: instances,
                deleted: changed.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map(\.value),
                all: present[name] ?? [])
        }
    }

    /// Clients compare this with their own counts after a delta, and fetch everything if it
    /// differs.
    private static func hash(of apps: [App]) -> String {
        var counts: [EurekaStatus: Int] = [:]
        for instance in apps.lazy.flatMap(\.instances) {
            counts[EurekaStatus(of: instance), default: 0] += 1
        }
        return counts.map { "\($0.rawValue)_\($1)_" }.sorted().joined()
    }

    // MARK: Writing

    /// In JSON a document is an object with its root as the only member.
    private func wrap(
        _ root: String, _ body: inout ResponseBody,
        _ write: (inout ResponseBody) throws(MemoryShortage) -> Void
    ) throws(MemoryShortage) {
        if format == .json { body.bytes += #"{"\#(root)":"#.utf8 }
        try write(&body)
        if format == .json { body.bytes += "}".utf8 }
    }

    private func write(
        _ apps: [App], hashOf counted: [App], _ version: Int64, to body: inout ResponseBody
    ) throws(MemoryShortage) {
        let (start, end) = format.frame(
            "applications",
            [
                "versions__delta": .text("\(version)"),
                "apps__hashcode": .text(Self.hash(of: counted)),
            ],
            list: "application")
        try wrap("applications", &body) { body throws(MemoryShortage) in
            body.bytes += start
            for (index, app) in apps.enumerated() {
                if index > 0 { body.bytes += format.separator }
                try write(app, to: &body)
            }
            body.bytes += end
        }
    }

    private func write(_ app: App, to body: inout ResponseBody) throws(MemoryShortage) {
        let (start, end) = format.frame("application", ["name": .text(app.name)], list: "instance")
        let items =
            refillsApps
            ? Self.refill(app)
            : app.instances.map { .present($0, kind == .delta ? nil : .added) }
                + app.deleted.map(Item.gone)
        try body.stream { out, spill throws(MemoryShortage) in
            out += start
            for (index, item) in items.enumerated() {
                if index > 0 { out += format.separator }
                out += format.item("instance", tree(of: item, in: app.name))
                if out.count >= ResponseBody.smallBytesMax / 2 { try spill(&out) }
            }
            out += end
        }
    }

    /// A delta for eureka-js-client, which compares no hash. Told to modify or delete an instance
    /// that it has, it does so in its lists by VIP, but hits the first of the app's own list. So a
    /// marker is added at the end of that list, and deleted until the list is empty; then all are
    /// added. A client that follows the items in order, or keeps the last for an ID, ends with the
    /// same.
    private static func refill(_ app: App) -> [Item] {
        let markers = repeatElement(
            Item.marker(.deleted), count: app.all.count + app.deleted.count + 1)
        var items: [Item] = app.instances.map { .present($0, .deleted) }
        items += app.deleted.map(Item.gone)
        items.append(.marker(.added))
        items += markers
        return items + app.all.map { .present($0, .added) }
    }

    /// As in Eureka, what a register has left is ADDED, however often it has come.
    private func tree(of item: Item, in app: String) -> JSONTree {
        switch item {
        case .present(let instance, let action):
            let shown = EurekaInstance(instance)
            return shown.tree(in: format, action: action ?? (shown.isModified ? .modified : .added))
        case .gone(let change):
            let id = String(decoding: change.key.packed[change.key.hostname.range], as: UTF8.self)
            let shown =
                change.removed.map(EurekaInstance.init) ?? EurekaInstance(deleted: id, of: app)
            return shown.tree(in: format, action: .deleted)
        case .marker(let action):
            return EurekaInstance(markerOf: app).tree(in: format, action: action)
        }
    }
}

extension Instance {
    fileprivate var id: ArraySlice<UInt8> { key.packed[key.hostname.range] }

    /// Spares decoding most instances of an env. JSON escapes the characters excepted.
    fileprivate func mayServe(_ vip: String) -> Bool {
        let text = shown.value(for: EurekaRecord.key) ?? key.packed[key.appid.range]
        return text.contains(vip.utf8)
            || vip.utf8.contains { $0 < 0x20 || $0 == 0x22 || $0 == 0x5C }
    }
}
