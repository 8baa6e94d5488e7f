internal import DiscoveryCore
internal import DiscoveryWire

/// The answers to the pages of the dashboard. Each page asks for what it shows, already counted,
/// searched and cut, so a registry of any size makes a small answer.
struct DashboardAnswers {
    enum Page: String { case overview, apps, nodes, events }

    let queue: NodeQueue
    let picture: RegistryPicture
    let identity: NodeIdentity
    let lease: Int64
    let query: [String: String]

    private static let rowsMax = 200
    private static let eventsMax = 200

    private static let searchLengthMax = 200

    /// The field on the page takes no longer text. Each word is looked for in each instance.
    private var search: SearchText { SearchText((query["q"] ?? "").prefix(Self.searchLengthMax)) }
    private var env: String { query["env"] ?? identity.env }

    func answer(_ page: Page) -> [String: JSONTree] {
        var members: [String: JSONTree]
        switch page {
        case .overview: members = overview()
        case .apps: members = query["app"].map { app($0) } ?? apps()
        case .nodes: members = nodes()
        case .events: members = ["events": .list(events(query["app"]))]
        }
        members["now"] = .milliseconds(picture.now.wall)
        members["env"] = .text(env)
        members["envs"] = .list(
            Set(picture.report.instances.counts.keys.map(\.env)).map { env in
                .text(String(decoding: env, as: UTF8.self))
            }.sorted { $0.text < $1.text })
        members["node"] = .text(identity.host)
        return members
    }

    /// The instances of the env that the page shows.
    private var rows: [RegistryPicture.Row] {
        let env = Array(self.env.utf8)
        return picture.rows.filter { row in
            row.instance.key.packed[row.instance.key.env.range].elementsEqual(env)
        }
    }

    /// Without the nodes of the registry, which have a page of their own.
    private var programs: [RegistryPicture.Row] { rows.filter { !$0.isNode } }

    // MARK: Overview

    /// Columns for the time since the last renewal. 45 of them share one lease, so each stands for
    /// two seconds of the usual lease. One more is for everything older.
    private static let ages = 46

    private func overview() -> [String: JSONTree] {
        var counts = StateCounts()
        var zones: [String: [Int]] = [:]
        var apps: Set<String> = []
        let width = max(1, lease / Int64(Self.ages - 1))
        for row in programs {
            counts.add(row.state)
            apps.insert(row.appid)
            let age = min(Int(max(0, row.silence) / width), Self.ages - 1)
            zones[row.zone, default: Array(repeating: 0, count: Self.ages)][age] += 1
        }
        let lost = picture.report.peers.filter { !$0.isReachable && $0.silence != nil }
        return [
            "counts": counts.json, "apps": .count(apps.count),
            "polls": .count(picture.report.waiters),
            "isKeeping": .boolean(picture.report.isSelfPreserving),
            "overdue": .count(picture.report.overdue),
            "lost": .list(lost.map { .text($0.address) }),
            "zones": .list(
                zones.sorted { $0.key < $1.key }.map { name, ages in
                    .record(["name": .text(name), "ages": .list(ages.map { .count($0) })])
                }),
            "events": .list(events(nil, countMax: 12)),
        ]
    }

    // MARK: Apps

    private struct App {
        var counts = StateCounts()
        var zones: [String: Int] = [:]
        var versions: [String: Int] = [:]
        /// The hostnames that the search has found.
        var found: [String] = []
        var isNamed = false
    }

    private func apps() -> [String: JSONTree] {
        let (search, only) = (search, query["only"].flatMap { RegistryPicture.State(rawValue: $0) })
        var apps: [String: App] = [:]
        for row in programs {
            let appid = row.appid
            var app = apps.removeValue(forKey: appid) ?? App()
            app.counts.add(row.state)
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
                        "versions": Self.tally(app.versions),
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

    private func app(_ id: String) -> [String: JSONTree] {
        let all = rows.filter { $0.appid == id }
        var (counts, zones, versions) = (StateCounts(), [String: Int](), [String: Int]())
        for row in all {
            counts.add(row.state)
            zones[row.zone, default: 0] += 1
            let version = String(decoding: row.instance.content.unpacked.version, as: UTF8.self)
            versions[version, default: 0] += 1
        }
        let only = query["only"].flatMap { RegistryPicture.State(rawValue: $0) }
        let search = search
        let fitting = all.filter { row in
            (only.map { $0 == row.state } ?? true)
                && (query["zone"].map { $0 == row.zone } ?? true)
                && (search.isEmpty || search.matches(row.searched))
        }.sorted { ($0.state, $0.zone, $0.hostname) < ($1.state, $1.zone, $1.hostname) }
        let now = picture.now
        var drains: [InstanceKey: DrainEntry] = [:]
        for entry in queue.look({ $0.drains(at: now) }) { drains[entry.key] = entry }
        return [
            "id": .text(id), "counts": counts.json, "zones": Self.tally(zones),
            "versions": Self.tally(versions), "total": .count(fitting.count),
            "instances": .list(
                fitting.prefix(Self.rowsMax).map { row in
                    instance(row, drains[row.instance.key])
                }),
            "callers": callers(of: id), "traffic": traffic(of: id, zones.keys.sorted()),
            "events": .list(events(id, countMax: 20)),
        ]
    }

    private func instance(_ row: RegistryPicture.Row, _ drain: DrainEntry?) -> JSONTree {
        let content = row.instance.content.unpacked
        func text(_ bytes: [UInt8]) -> JSONTree { .text(String(decoding: bytes, as: UTF8.self)) }
        return .record([
            "host": .text(row.hostname), "zone": .text(row.zone),
            "state": .text(row.state.rawValue),
            "version": text(content.version), "addrs": .list(content.addrs.map { text($0) }),
            "metadata": .list(content.metadata.map { .list([text($0.key), text($0.value)]) }),
            "silence": .milliseconds(row.silence),
            "registered": .milliseconds(row.instance.registered),
            "drain": drain.map { entry in
                .record([
                    "reason": text(entry.drain.reason), "author": text(entry.drain.author),
                    "end": .milliseconds(entry.end),
                ])
            } ?? .null,
        ])
    }

    private var appKey: (String) -> AppKey? {
        { [env] id in AppKey(env: Array(env.utf8), appid: Array(id.utf8)) }
    }

    /// The apps that poll for this one, with the number of their polls. A poll names only the host
    /// of its client. So it counts for an app if no other app runs on that host, and else for "".
    private func callers(of id: String) -> JSONTree {
        guard let key = appKey(id) else { return .list([]) }
        let hosts = queue.look { $0.consumers(of: key) }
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
    private func traffic(of id: String, _ zones: [String]) -> JSONTree {
        let now = picture.now
        guard let key = appKey(id), let view = queue.look({ $0.upView(of: key, at: now) }) else {
            return .list([])
        }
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
        let report = picture.report
        return [
            "instances": .count(picture.rows.count), "polls": .count(report.waiters),
            "zone": .text(identity.zone), "drains": .count(report.drains),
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

    private func events(_ app: String?, countMax: Int = eventsMax) -> [JSONTree] {
        let (search, env, id) = (search, Array(env.utf8), app.map { Array($0.utf8) })
        let searchesEvents = id == nil || countMax == Self.eventsMax
        func fits(_ event: Event) -> Bool {
            let key = event.key
            return key.packed[key.env.range].elementsEqual(env)
                && (id.map { key.packed[key.appid.range].elementsEqual($0) } ?? true)
                && (!searchesEvents || search.isEmpty || search.matches(Self.searched(event)))
        }
        var events: [Event] = []
        var next: Int? = .max
        while let end = next, events.count < countMax {
            let page = queue.look { $0.events(before: end) }
            events += page.events.lazy.filter(fits).prefix(countMax - events.count)
            next = page.next
        }
        return events.map { event in
            func text(_ bytes: ArraySlice<UInt8>) -> JSONTree {
                .text(String(decoding: bytes, as: UTF8.self))
            }
            let key = event.key
            return .record([
                "time": .milliseconds(event.time), "kind": .text(EventWriter.name(of: event.kind)),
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
