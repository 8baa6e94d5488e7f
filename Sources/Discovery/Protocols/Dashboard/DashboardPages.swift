internal import DiscoveryCore
internal import DiscoveryWire

/// The data of the dashboard's pages. Each page asks for what it shows, already counted, searched
/// and cut, so a registry of any size makes a small response.
struct DashboardPages {
    private let query: PageQuery
    private let inspection: Inspection
    /// Only for the overview and the list of apps.
    private let view: EnvView?

    static let rowsMax = 200
    private static let eventsMax = 200

    init(_ query: PageQuery, _ inspection: Inspection, _ view: EnvView?) {
        (self.query, self.inspection, self.view) = (query, inspection, view)
    }

    var content: JSONTree {
        var members: [String: JSONTree] =
            switch query.page {
            case .overview: overview()
            case .apps: inspection.inspected.map { app($0) } ?? apps()
            case .nodes: nodes()
            case .events:
                ["events": events(of: query.app), "unheard": .texts(inspection.unheard)]
            }
        members["now"] = .integer(inspection.moment.wall.milliseconds)
        members["env"] = .text(String(decoding: query.env, as: UTF8.self))
        let envs = inspection.viewer?.envs ?? Set(report.instances.counts.keys.map(\.env))
        members["envs"] = .texts(envs.map { String(decoding: $0, as: UTF8.self) }.sorted())
        members["node"] = .text(query.node.hostname)
        // As text, because the numbers of a browser have no room for it.
        members["changes"] = .text("\(inspection.catalogLatest)")
        members["hasActions"] = .boolean(query.node.hasActions)
        members["showsAllApps"] = .boolean(inspection.showsAllApps)
        members["needsToken"] = .boolean(query.needsToken)
        return policy.shown(.record(members))
    }

    private var policy: ViewerPolicy { ViewerPolicy(inspection: inspection) }
    private var report: NodeReport { inspection.facts.report }

    private var steering: JSONTree {
        let drains = policy.drains.filter { entry in
            query.app.map { $0 == entry.key.app }
                ?? entry.key.packed[entry.key.env.range].elementsEqual(query.env)
        }
        return policy.rules(countMax: Self.rowsMax).tree
            .adding(["drains": drains.prefix(Self.rowsMax).map(API.Drain.init).tree])
    }

    // MARK: Overview

    /// Columns for the time since the last heartbeat. 45 of them share the instance's own lease,
    /// and one more is for everything older.
    private static let ages = 46

    private func overview() -> [String: JSONTree] {
        guard let view else { return [:] }
        let counts = JSONTree.marks { mark in
            view.apps.reduce(0) {
                $0 + view.count(mark, in: $1, overdueAfter: query.node.overdueAfter)
            }
        }
        let members: [String: JSONTree] = [
            "status": status, "counts": counts, "zones": zones(of: view),
            "events": events(of: nil, countMax: 8), "steering": steering,
        ]
        return members.merging(AppList(query, inspection, view).overview) { $1 }
    }

    private func zones(of view: EnvView) -> JSONTree {
        let ages = view.heartbeatAges(columns: Self.ages, lease: query.node.lease)
        return .list(
            view.statesByZone.sorted { $0.key.precedes($1.key) }.map { zone, states in
                .record([
                    "name": .text(String(decoding: zone, as: UTF8.self)),
                    "counts": .marks {
                        if case .state(let state) = $0 { states[state] } else { 0 }
                    },
                    "ages": .list((ages[zone] ?? []).map { .count($0) }),
                ])
            })
    }

    private var status: JSONTree { query.node.status(inspection.facts).joinedBody.tree }

    // MARK: Apps

    private func apps() -> [String: JSONTree] {
        view.map { AppList(query, inspection, $0).page } ?? [:]
    }

    private func app(_ app: InspectedApp) -> [String: JSONTree] {
        let key = app.key
        let id = String(decoding: key.packed[key.appid.range], as: UTF8.self)
        let all = zip(app.instances, inspection.heartbeatAges).map {
            InstanceRow($0, age: $1, overdueAfter: query.node.overdueAfter)
        }
        let search = TextSearch(query.search)
        let fitting = all.filter { row in
            (query.only.map(row.has) ?? true) && (query.zone.map { $0 == row.zone } ?? true)
                && search.matches(row.instance)
        }
        let ranks = fitting.map(\.rank)
        let shown = fitting.indices.sorted { ranks[$0] < ranks[$1] }.prefix(Self.rowsMax)
        var drains: [InstanceKey: DrainEntry] = [:]
        for entry in inspection.drains { drains[entry.key] = entry }
        let shares = RequestShares(
            inspection.app, zones: app.zoneCounts.map { String(decoding: $0.name, as: UTF8.self) },
            nodeZones: Set(inspection.facts.entries.map(\.zone)))
        let condition = AppList.conditions(of: inspection.facts.apps, env: query.env)[key]
        return [
            "id": .text(id), "counts": .marks { mark in all.count { $0.has(mark) } },
            "zones": .tally(app.zoneCounts), "versions": .tally(app.versionCounts),
            "total": .count(fitting.count), "isDown": .boolean(condition == .down),
            "isFailingOpen": .boolean(all.contains { $0.instance.isFailingOpen }),
            "instances": .list(
                shown.map { fitting[$0].tree(drains[fitting[$0].instance.key], shares) }),
            "traffic": shares.byZone,
            "subsets": shares.bySubset(
                of: all.map(\.instance),
                inspection.rules.entries.lazy.compactMap(\.rule.split).first),
            "events": events(of: key, countMax: 20), "steering": steering,
        ]
    }

    // MARK: Nodes

    private func nodes() -> [String: JSONTree] {
        let census = report.instances
        let count = census.counts.values.reduce(census.overflow) { $0 + $1.up + $1.waiting }
        let totals = JSONTree.record([
            "instances": .count(count), "polls": .count(report.waiters),
            "drains": .count(report.drains), "unsaved": .count(report.unsaved),
        ])
        return ["zone": .text(query.node.zone), "status": status, "totals": totals]
    }

    // MARK: Events

    /// Only the page of events applies the query's search, kinds and age.
    private func events(of app: AppKey?, countMax: Int = eventsMax) -> JSONTree {
        var filter = EventFilter(
            env: query.env, appid: app.map { Array($0.packed[$0.appid.range]) } ?? [])
        let search = TextSearch(query.page == .events ? query.search : "")
        if query.page == .events {
            filter.kinds = query.kinds
            filter.since = query.age.map { inspection.moment.wall - $0 } ?? .min
        }
        let events = inspection.events(countMax, filter) {
            guard policy.shows($0, inHistoryOf: app) else { return false }
            return search.isEmpty
                || search.matches(Self.texts(of: $0).values.joined(separator: " "))
        }
        return .list(
            events.map { event in
                var members = Self.texts(of: event).mapValues(JSONTree.text)
                members["time"] = .integer(event.time.milliseconds)
                members["node"] = .text(String(decoding: event.origin, as: UTF8.self))
                members["silence"] = .milliseconds(event.age)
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
