internal import DiscoveryCore
internal import DiscoveryWire

/// The data of the dashboard's pages. Each page asks for what it shows, already counted, searched
/// and cut, so a registry of any size makes a small response.
struct DashboardPages {
    private let query: PageQuery
    private let inspection: Inspection
    private let registry: RegistryView

    private static let rowsMax = 200
    private static let eventsMax = 200

    init(_ query: PageQuery, _ inspection: Inspection, _ registry: RegistryView) {
        (self.query, self.inspection, self.registry) = (query, inspection, registry)
    }

    var content: JSONTree {
        var members: [String: JSONTree] =
            switch query.page {
            case .overview: overview()
            case .apps: query.app.map { app($0) } ?? apps()
            case .nodes: nodes()
            case .events:
                ["events": events(of: query.app), "unheard": .texts(inspection.unheard)]
            }
        members["now"] = .integer(inspection.moment.wall.milliseconds)
        members["env"] = .text(String(decoding: query.env, as: UTF8.self))
        members["envs"] = .list(
            Set(report.instances.counts.keys.map(\.env)).map { env in
                .text(String(decoding: env, as: UTF8.self))
            }.sorted { $0.text < $1.text })
        members["node"] = .text(query.node.hostname)
        // As text, because the numbers of a browser have no room for it.
        members["changes"] = .text("\(inspection.catalogLatest)")
        members["hasActions"] = .boolean(query.node.hasActions)
        members["needsToken"] = .boolean(query.needsToken)
        return .record(members)
    }

    private var report: NodeReport { inspection.facts.report }

    /// The instances of the env that the page shows. Of two rows of one instance the later counts.
    private var rows: [InstanceRow] {
        var seen: Set<InstanceKey> = []
        return zip(registry.rows.reversed(), registry.silences.reversed()).compactMap {
            row, silence in
            let key = row.instance.key
            guard key.packed[key.env.range].elementsEqual(query.env), seen.insert(key).inserted
            else { return nil }
            return InstanceRow(
                row.instance, silence: silence, overdueAfter: query.node.overdueAfter)
        }
    }

    /// Without the nodes of the registry, which have a page of their own.
    private var programs: [InstanceRow] { rows.filter { !$0.isNode } }

    private var steering: JSONTree {
        TrafficWriter.tree(of: inspection.orders, countMax: Self.rowsMax)
    }

    // MARK: Overview

    /// Columns for the time since the last heartbeat. 45 of them share the instance's own lease,
    /// and one more is for everything older.
    private static let ages = 46

    private func overview() -> [String: JSONTree] {
        var counts = MarkCounts()
        var zones: [String: [Int]] = [:]
        var apps: Set<String> = []
        for row in programs {
            counts.add(row)
            apps.insert(row.appid)
            if row.declared.lifetime == .permanent { continue }
            let lease = row.declared.leaseLength ?? query.node.lease
            let width = max(.nanosecond, lease / (Self.ages - 1))
            let age = min(Int(max(.zero, row.silence) / width), Self.ages - 1)
            zones[row.zone, default: Array(repeating: 0, count: Self.ages)][age] += 1
        }
        let empty = AppConditions(inspection.facts.apps, env: query.env).apps(.empty)
        return [
            "status": status,
            "empty": .record(["names": .texts(empty.prefix(12)), "total": .count(empty.count)]),
            "counts": counts.json, "apps": .count(apps.count),
            "polls": .count(report.waiters),
            "zones": .list(
                zones.sorted { $0.key < $1.key }.map { name, ages in
                    .record(["name": .text(name), "ages": .list(ages.map { .count($0) })])
                }),
            "events": events(of: nil, countMax: 12), "steering": steering,
        ]
    }

    private var status: JSONTree { query.node.status(inspection.facts).tree }

    // MARK: Apps

    private struct App {
        var counts = MarkCounts()
        var zones: [String: Int] = [:]
        var versions: [String: Int] = [:]
        /// The hostnames that the search has found.
        var found: [String] = []
        var isNamed = false
    }

    private func apps() -> [String: JSONTree] {
        let (search, only) = (query.search, query.only)
        var apps: [String: App] = [:]
        for row in programs {
            let appid = row.appid
            var app = apps.removeValue(forKey: appid) ?? App()
            app.counts.add(row)
            app.zones[row.zone, default: 0] += 1
            let version = String(decoding: row.instance.content.unpacked.version, as: UTF8.self)
            app.versions[version, default: 0] += 1
            app.isNamed = app.isNamed || search.matches(appid)
            if !search.isEmpty, app.found.count < 3, search.matches(row.searched) {
                app.found.append(row.hostname)
            }
            apps[appid] = app
        }
        let conditions = AppConditions(inspection.census, env: query.env).all
        for id in conditions.keys where apps[id] == nil {
            apps[id] = App(isNamed: search.matches(id))
        }
        let fitting = apps.filter { _, app in
            (app.isNamed || !app.found.isEmpty) && (only.map { app.counts[$0] > 0 } ?? true)
        }.map { (id: $0, app: $1, condition: conditions[$0] ?? .well) }
            .sorted { ($0.condition, $0.id) < ($1.condition, $1.id) }
        return [
            "total": .count(fitting.count),
            "apps": .list(
                fitting.prefix(Self.rowsMax).map { id, app, condition in
                    .record([
                        "id": .text(id), "counts": app.counts.json, "zones": Self.tally(app.zones),
                        "versions": Self.tally(app.versions),
                        "condition": .text(condition.name),
                        "found": .list(app.isNamed ? [] : app.found.map { .text($0) }),
                    ])
                }),
        ]
    }

    /// Pairs of a name and a number, the largest first.
    private static func tally(_ counts: [String: Int]) -> JSONTree {
        let sorted = counts.sorted { ($1.value, $0.key) < ($0.value, $1.key) }
        return .list(sorted.prefix(12).map { .list([.text($0.key), .count($0.value)]) })
    }

    // MARK: One app

    private func app(_ key: AppKey) -> [String: JSONTree] {
        let id = String(decoding: key.packed[key.appid.range], as: UTF8.self)
        let all = rows.filter { $0.appid == id }
        var (counts, zones, versions) = (MarkCounts(), [String: Int](), [String: Int]())
        for row in all {
            counts.add(row)
            zones[row.zone, default: 0] += 1
            let version = String(decoding: row.instance.content.unpacked.version, as: UTF8.self)
            versions[version, default: 0] += 1
        }
        let (search, only) = (query.search, query.only)
        let fitting = all.filter { row in
            (only.map(row.marks.contains) ?? true)
                && (query.zone.map { $0 == row.zone } ?? true)
                && (search.isEmpty || search.matches(row.searched))
        }.sorted { ($0.state, $0.zone, $0.hostname) < ($1.state, $1.zone, $1.hostname) }
        var drains: [InstanceKey: DrainEntry] = [:]
        for entry in inspection.drains { drains[entry.key] = entry }
        let shares = RequestShares(inspection.app, zones: zones.keys)
        return [
            "id": .text(id), "counts": counts.json, "zones": Self.tally(zones),
            "versions": Self.tally(versions), "total": .count(fitting.count),
            "isFailingOpen": .boolean(counts.isFailingOpen),
            "instances": .list(
                fitting.prefix(Self.rowsMax).map { row in
                    instance(row, drains[row.instance.key], shares)
                }),
            "traffic": shares.byZone,
            "subsets": shares.bySubset(
                of: all.map(\.instance),
                inspection.orders.entries.lazy.compactMap(\.rule.split).first),
            "events": events(of: key, countMax: 20), "steering": steering,
        ]
    }

    private func instance(_ row: InstanceRow, _ drain: DrainEntry?, _ shares: RequestShares)
        -> JSONTree
    {
        let content = row.instance.content.unpacked
        func text(_ bytes: [UInt8]) -> JSONTree { .text(String(decoding: bytes, as: UTF8.self)) }
        return .record([
            "host": .text(row.hostname), "zone": .text(row.zone),
            "state": .text(row.state.name), "liveness": .text(row.instance.liveness.name),
            "marks": .texts(row.marks.map(\.name)), "shares": shares.of(row.instance.key),
            "reasons": .texts(
                row.reasons(health: inspection.health[row.instance.key], drain: drain)),
            "version": text(content.version), "addrs": .list(content.addrs.map { text($0) }),
            "metadata": .list(content.metadata.map { .list([text($0.key), text($0.value)]) }),
            "silence": .milliseconds(row.silence),
            "registered": .integer(row.instance.registered.milliseconds),
            "isPermanent": .boolean(row.declared.lifetime == .permanent),
            "overdueAfter": .milliseconds(row.overdueAfter),
            "health": inspection.health[row.instance.key].map { health in
                .record([
                    "state": .text(health.state.name), "reason": text(health.reason.text),
                    "node": text(health.observer),
                    "since": .integer(health.since.time.milliseconds),
                ])
            } ?? .null,
            "drain": drain.map { entry in
                .record([
                    "reason": text(entry.drain.reason), "author": text(entry.drain.author),
                    "end": .integer(entry.end.milliseconds),
                ])
            } ?? .null,
        ])
    }

    // MARK: Nodes

    private func nodes() -> [String: JSONTree] {
        [
            "instances": .count(registry.rows.count), "polls": .count(report.waiters),
            "zone": .text(query.node.zone), "drains": .count(report.drains),
            "unsaved": .count(report.unsaved),
            "status": status,
        ]
    }

    // MARK: Events

    /// Only the page of events applies the query's search, kinds and age.
    private func events(of app: AppKey?, countMax: Int = eventsMax) -> JSONTree {
        var filter = EventFilter(
            env: query.env, appid: app.map { Array($0.packed[$0.appid.range]) } ?? [])
        let search = query.page == .events ? query.search : SearchText("")
        if query.page == .events {
            filter.kinds = query.kinds
            filter.since = query.age.map { inspection.moment.wall - $0 } ?? .min
        }
        let events = inspection.events(countMax, filter) {
            search.isEmpty || search.matches(Self.texts(of: $0).values.joined(separator: " "))
        }
        return .list(
            events.map { event in
                var members = Self.texts(of: event).mapValues(JSONTree.text)
                members["time"] = .integer(event.time.milliseconds)
                members["node"] = .text(String(decoding: event.origin, as: UTF8.self))
                members["silence"] = .milliseconds(event.silence)
                return .record(members)
            })
    }

    /// The members of an event that a search looks at.
    private static func texts(of event: Event) -> [String: String] {
        let place = EventPlace(event)
        let names = [
            "app": place.appid, "zone": place.zone, "host": place.hostname, "text": event.text,
        ]
        return names.mapValues { String(decoding: $0, as: UTF8.self) }.merging([
            "kind": event.kind.name, "rule": event.ruleName,
            "author": event.author.address, "principal": event.author.principal,
        ]) { $1 }
    }
}
