internal import DiscoveryCore
internal import DiscoveryWire

/// Decides what the pages show to a viewer, which is a token that is not an operator's. The
/// gateway has already taken the denied apps out of the instances, events and problems.
struct ViewerPolicy {
    /// The members that every viewer gets, by the name of the member that holds their object. A
    /// member that is not here is left out, so a new field cannot leak.
    private static let open: [String: Set<Substring>] = [
        "": """
        now env envs node changes showsAllApps needsToken status counts zones events steering apps \
        troubled empty total filters id versions isDown isFailingOpen instances traffic subsets \
        zone unheard
        """,
        "status": "filling limited more_blocking more_problems nodes problems",
        "nodes": """
        address bilibili divergent lag_milliseconds name open_address reachable version \
        writes_queued zone
        """,
        "problems":
            "app begin_timestamp blocks_restart cause ends kind remedy severity subject text",
        "app": "env appid", "warned_apps": "env appid",
        "zones": "name counts ages", "troubled": "apps total", "empty": "names total",
        "apps": "id counts zones versions condition found isSplit cause",
        "events": "app zone host text kind rule author principal time node silence",
        "instances": """
        host zone state marks shares reasons version addrs metadata tags source checks silence \
        registered isPermanent overdueAfter health drain
        """,
        "checks": "name state output reported", "health": "state reason node since",
        "traffic": "from bySchedule to", "subsets": "by values rows", "rows": "from shares",
        "steering": "orders drains files maintenances spilling warnings warned_apps",
        "orders": """
        env appid kind name callers shares spill_over by percents excluded exempt warm_up_seconds \
        zone machine all_zones evacuated spared_apps reason begin_timestamp end_timestamp
        """,
        "drains": drainMembers, "drain": drainMembers,
        "files": "env appid name callers shares",
        "maintenances": "env zone machine excluded reason begin_timestamp",
    ].mapValues { Set($0.split(separator: " ")) }

    private static let drainMembers =
        "env appid zone hostname status reason begin_timestamp end_timestamp"
    /// Objects whose names are data, and whose values are numbers.
    private static let tallies: Set = ["counts", "filters", "shares", "percents"]

    let inspection: Inspection

    func shown(_ page: JSONTree) -> JSONTree {
        inspection.viewer.map { viewer in
            Self.cut(page, readsAllApps: inspection.showsAllApps, seesAuthors: viewer.seesAuthors)
        } ?? page
    }

    /// The rules about many apps have counts that cover denied apps, unless one app is inspected.
    func rules(countMax: Int) -> API.Rules {
        inspection.showsAllApps || inspection.inspected != nil
            ? API.Rules(inspection.rules, countMax: countMax)
            : API.Rules(inspection.rules, of: inspection.facts.isReadable, countMax: countMax)
    }

    var drains: [DrainEntry] {
        inspection.drains.filter { inspection.facts.isReadable($0.key.app) }
    }

    /// An evacuation may concern only denied apps. An app's events include the app's evacuations.
    func shows(_ event: Event, inHistoryOf app: AppKey?) -> Bool {
        event.app != nil || app != nil || inspection.showsAllApps
    }

    static func cut(
        _ tree: JSONTree, in parent: String = "", readsAllApps: Bool,
        seesAuthors: (AppKey) -> Bool
    ) -> JSONTree {
        func part(_ value: JSONTree, in parent: String) -> JSONTree {
            cut(value, in: parent, readsAllApps: readsAllApps, seesAuthors: seesAuthors)
        }
        if let items = tree.itemsIfAny { return .list(items.map { part($0, in: parent) }) }
        guard let members = tree.membersIfAny, !tallies.contains(parent) else { return tree }
        let allowed = members.filter { member in
            if open[parent]?.contains(member.name[...]) == true { return true }
            if parent == "totals" || member.name == "totals" { return readsAllApps }
            let (env, appid) = (tree["env"].text.utf8, tree["appid"].text.utf8)
            return member.name == "author" && !appid.isEmpty
                && AppKey(env: Array(env), appid: Array(appid)).map(seesAuthors) == true
        }
        return .object(allowed.map { .init(name: $0.name, value: part($0.value, in: $0.name)) })
    }
}
