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
            case .events: ["events": .list(events(of: query.app))]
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
        members["overdueAfter"] = .milliseconds(query.node.overdueAfter)
        members["lease"] = .milliseconds(query.node.lease)
        members["hasActions"] = .boolean(query.node.hasActions)
        return .record(members)
    }

    private var report: NodeReport { inspection.report }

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

    /// Columns for the time since the last renewal. 45 of them share one lease, so each stands for
    /// two seconds of the usual lease. One more is for everything older.
    private static let ages = 46

    private func overview() -> [String: JSONTree] {
        var counts = StateCounts()
        var zones: [String: [Int]] = [:]
        var apps: Set<String> = []
        var failingOpen: Set<String> = []
        let width = max(.nanosecond, query.node.lease / (Self.ages - 1))
        for row in programs {
            counts.add(row.state)
            apps.insert(row.appid)
            if row.instance.isFailingOpen { failingOpen.insert(row.appid) }
            let age = min(Int(max(.zero, row.silence) / width), Self.ages - 1)
            zones[row.zone, default: Array(repeating: 0, count: Self.ages)][age] += 1
        }
        let lost = report.peers.filter { !$0.isReachable && $0.silence != nil }
        let named: [JSONTree] = failingOpen.sorted().prefix(12).map { .text($0) }
        return [
            "failingOpen": .list(named), "failingOpenTotal": .count(failingOpen.count),
            "counts": counts.json, "apps": .count(apps.count),
            "polls": .count(report.waiters),
            "isKeeping": .boolean(report.isSelfPreserving),
            "overdue": .count(report.overdue),
            "lost": .list(lost.map { .text($0.address) }),
            "zones": .list(
                zones.sorted { $0.key < $1.key }.map { name, ages in
                    .record(["name": .text(name), "ages": .list(ages.map { .count($0) })])
                }),
            "events": .list(events(of: nil, countMax: 12)), "steering": steering,
        ]
    }

    // MARK: Apps

    private struct App {
        var counts = StateCounts()
        var liveness = LivenessCounts()
        var zones: [String: Int] = [:]
        var versions: [String: Int] = [:]
        /// The hostnames that the search has found.
        var found: [String] = []
        var isNamed = false
    }

    private func apps() -> [String: JSONTree] {
        let (search, only) = (query.search, query.state)
        var apps: [String: App] = [:]
        for row in programs {
            let appid = row.appid
            var app = apps.removeValue(forKey: appid) ?? App()
            app.counts.add(row.state)
            app.liveness.add(row.instance)
            app.zones[row.zone, default: 0] += 1
            let version = String(decoding: row.instance.content.unpacked.version, as: UTF8.self)
            app.versions[version, default: 0] += 1
            app.isNamed = app.isNamed || search.matches(appid)
            if !search.isEmpty, app.found.count < 3, search.matches(row.searched) {
                app.found.append(row.hostname)
            }
            apps[appid] = app
        }
        let fitting = apps.filter { _, app in
            (app.isNamed || !app.found.isEmpty) && (only.map { app.counts[$0] > 0 } ?? true)
        }.sorted { $0.key < $1.key }
        return [
            "total": .count(fitting.count),
            "apps": .list(
                fitting.prefix(Self.rowsMax).map { id, app in
                    .record([
                        "id": .text(id), "counts": app.counts.json, "zones": Self.tally(app.zones),
                        "versions": Self.tally(app.versions), "liveness": app.liveness.json,
                        "isFailingOpen": .boolean(app.liveness.isFailingOpen),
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
        var (counts, zones, versions) = (StateCounts(), [String: Int](), [String: Int]())
        var liveness = LivenessCounts()
        for row in all {
            counts.add(row.state)
            liveness.add(row.instance)
            zones[row.zone, default: 0] += 1
            let version = String(decoding: row.instance.content.unpacked.version, as: UTF8.self)
            versions[version, default: 0] += 1
        }
        let (search, only) = (query.search, query.state)
        let fitting = all.filter { row in
            (only.map { $0 == row.state } ?? true)
                && (query.zone.map { $0 == row.zone } ?? true)
                && (search.isEmpty || search.matches(row.searched))
        }.sorted { ($0.state, $0.zone, $0.hostname) < ($1.state, $1.zone, $1.hostname) }
        var drains: [InstanceKey: DrainEntry] = [:]
        for entry in inspection.drains { drains[entry.key] = entry }
        return [
            "id": .text(id), "counts": counts.json, "zones": Self.tally(zones),
            "versions": Self.tally(versions), "total": .count(fitting.count),
            "liveness": liveness.json, "isFailingOpen": .boolean(liveness.isFailingOpen),
            "instances": .list(
                fitting.prefix(Self.rowsMax).map { row in
                    instance(row, drains[row.instance.key])
                }),
            "callers": callers(), "traffic": traffic(from: zones.keys.sorted()),
            "events": .list(events(of: key, countMax: 20)), "steering": steering,
        ]
    }

    private func instance(_ row: InstanceRow, _ drain: DrainEntry?) -> JSONTree {
        let content = row.instance.content.unpacked
        func text(_ bytes: [UInt8]) -> JSONTree { .text(String(decoding: bytes, as: UTF8.self)) }
        return .record([
            "host": .text(row.hostname), "zone": .text(row.zone),
            "state": .text(row.state.rawValue), "liveness": .text(row.instance.liveness.name),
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
            "evacuation": row.instance.evacuation.flatMap(OperatorRule.Subject.init).map {
                .text($0.name)
            } ?? .null,
            "drain": drain.map { entry in
                .record([
                    "reason": text(entry.drain.reason), "author": text(entry.drain.author),
                    "end": .integer(entry.end.milliseconds),
                ])
            } ?? .null,
        ])
    }

    /// The apps that poll for this one, with the number of their polls. A poll names only the host
    /// of its client. So it counts for an app if no other app runs on that host, and else for "".
    private func callers() -> JSONTree {
        let hosts = inspection.consumers
        if hosts.isEmpty { return .list([]) }
        var apps: [String: String] = [:]
        for row in programs {
            apps[row.hostname] = [nil, row.appid].contains(apps[row.hostname]) ? row.appid : ""
        }
        var callers: [String: Int] = [:]
        for host in hosts {
            callers[apps[String(decoding: host, as: UTF8.self)] ?? "", default: 0] += 1
        }
        return Self.tally(callers)
    }

    /// For callers in each zone: to which zones their requests go.
    private func traffic(from zones: [String]) -> JSONTree {
        guard let view = inspection.app else { return .list([]) }
        return .list(
            zones.prefix(8).map { zone in
                let balanced = view.balanced(for: Array(zone.utf8))
                var weights: [String: Int64] = [:]
                for row in balanced.rows {
                    let key = row.instance.key
                    let name = String(decoding: key.packed[key.zone.range], as: UTF8.self)
                    weights[name, default: 0] += row.weight
                }
                let total = max(1, weights.values.reduce(0, +))
                return .record([
                    "from": .text(zone), "bySchedule": .boolean(balanced.basis == .schedule),
                    "to": .list(
                        weights.sorted { $0.key < $1.key }.map { name, weight in
                            .list([.text(name), .integer(weight * 1000 / total)])
                        }),
                ])
            })
    }

    // MARK: Nodes

    private func nodes() -> [String: JSONTree] {
        [
            "instances": .count(registry.rows.count), "polls": .count(report.waiters),
            "zone": .text(query.node.zone), "drains": .count(report.drains),
            "unsaved": .count(report.unsaved),
            "peers": .list(
                report.peers.map { peer in
                    .record([
                        "address": .text(peer.address), "zone": .text(peer.zone),
                        "isReachable": .boolean(peer.isReachable),
                        "isGo": .boolean(peer.kind == .go), "isTarget": .boolean(peer.isTarget),
                        "queue": .count(peer.writesQueued), "lag": .milliseconds(peer.lag),
                        "divergent": peer.statistics.comparisons == 0
                            ? .null : .count(peer.statistics.divergent),
                        "silence": peer.silence.map { .milliseconds($0) } ?? .null,
                    ])
                }),
        ]
    }

    // MARK: Events

    private func events(of app: AppKey?, countMax: Int = eventsMax) -> [JSONTree] {
        let (search, env, id) = (query.search, query.env, app.map { $0.packed[$0.appid.range] })
        let searchesEvents = id == nil || countMax == Self.eventsMax
        func fits(_ event: Event) -> Bool {
            let key = event.key
            return key.packed[key.env.range].elementsEqual(env)
                && (id.map { key.packed[key.appid.range].elementsEqual($0) } ?? true)
                && (!searchesEvents || search.isEmpty || search.matches(Self.searched(event)))
        }
        return inspection.events(countMax, where: fits).map { event in
            func text(_ bytes: ArraySlice<UInt8>) -> JSONTree {
                .text(String(decoding: bytes, as: UTF8.self))
            }
            let key = event.key
            return .record([
                "time": .integer(event.time.milliseconds),
                "kind": .text(EventWriter.name(of: event.kind)),
                "app": text(key.packed[key.appid.range]), "zone": text(key.packed[key.zone.range]),
                "host": text(key.packed[key.hostname.range]), "author": text(event.author[...]),
                "node": text(event.origin[...]), "text": text(event.text[...]),
                "silence": .milliseconds(event.silence),
            ])
        }
    }

    private static func searched(_ event: Event) -> String {
        let key = event.key
        let names = [key.appid, key.zone, key.hostname].map { key.packed[$0.range] }
        return (names + [event.author[...], event.text[...]])
            .map { String(decoding: $0, as: UTF8.self) }.joined(separator: " ")
    }
}
