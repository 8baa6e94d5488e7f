import DiscoveryCore

extension API {
    /// The data of the routes that set or end a traffic rule.
    package struct RuleReport: JSONRecord {
        package var rule = Rule()
        package var isDryRun = false
        package var apps: [AppEffect] = []
        /// The apps in which the share of a zone or of a version changes.
        package var changedApps = 0
        package var excludedDifference = 0
        package var exempt: [Exemption] = []
        package var exemptApps = 0
        package var delivery = Delivery()
        /// The nodes whose consumers do not follow, because they are bilibili nodes.
        package var unable: [String] = []
        /// Nil without a store.
        package var isStored: Bool?
        /// The name of a `SchedulerShape`, if the rule may give apps a schedule.
        package var shape: String?
        package var subsets: [Subset]?
        package var values: [Subset]?
        package var by: String?
        package var warnings: [String]?

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("order", &rule)
            member("dry_run", &isDryRun)
            member("apps", &apps)
            member("changed_apps", &changedApps)
            member("evacuated_difference", &excludedDifference)
            member("spared", &exempt)
            member("spared_apps", &exemptApps)
            delivery.map(&member)
            member("unable", &unable)
            member("stored", &isStored, .sparse)
            member("shape", &shape, .sparse)
            member("subsets", &subsets, .sparse)
            member("values", &values, .sparse)
            member("by", &by, .sparse)
            member("warnings", &warnings, .sparse)
        }
    }

    package struct AppEffect: JSONRecord {
        package var app = AppName()
        package var callers: [CallerEffect] = []
        package var emptiedZones: [String] = []

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            app.map(&member)
            member("callers", &callers)
            member("emptied_zones", &emptiedZones, .sparse)
        }
    }

    /// The shares of the zones for the callers in one zone, in thousandths.
    package struct CallerEffect: JSONRecord {
        package var zone = ""
        package var before = JSONMap<Int64>.blank
        package var after = JSONMap<Int64>.blank

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("zone", &zone)
            member("before", &before)
            member("after", &after)
        }
    }

    package struct Exemption: JSONRecord {
        package var app = AppName()
        package var isPartlyEvacuated = false

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            app.map(&member)
            member("partly_evacuated", &isPartlyEvacuated)
        }
    }

    /// A version's part of the requests that go to its zone, in thousandths.
    package struct Subset: JSONRecord {
        package var zone = ""
        /// Nil for the remainder.
        package var value: String?
        package var count = 0
        package var before: Int64 = 0
        package var after: Int64 = 0

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("zone", &zone)
            member("value", &value, .sparse)
            member("instances", &count)
            member("before", &before)
            member("after", &after)
        }
    }
}

extension API.RuleReport {
    init(_ report: TrafficReport) {
        let effect = report.effect
        rule = API.Rule(report.entry)
        isDryRun = report.isDryRun
        apps = effect.apps.map { app in
            var body = API.AppEffect()
            body.app = API.AppName(app.key)
            body.callers = app.callers.map { caller in
                var body = API.CallerEffect()
                body.zone = String(text: caller.zone)
                body.before = JSONMap(shares: caller.before)
                body.after = JSONMap(shares: caller.after)
                return body
            }
            body.emptiedZones = app.emptiedZones.map { String(text: $0) }
            return body
        }
        let movesVersions = effect.split?.values.contains { $0.before != $0.after } == true
        changedApps = max(effect.changedCount, movesVersions ? 1 : 0)
        excludedDifference = effect.excludedDifference
        exempt = effect.exempt.map { exemption in
            var body = API.Exemption()
            body.app = API.AppName(exemption.app)
            body.isPartlyEvacuated = exemption.isPartlyEvacuated
            return body
        }
        exemptApps = effect.exemptCount
        delivery.told = report.told
        delivery.untold = report.untold
        unable = report.unable
        isStored = report.isStored
        shape = report.shape
        subsets = effect.split?.subsets.map(API.Subset.init)
        values = effect.split?.values.map(API.Subset.init)
        by = effect.split.map { String(text: $0.key.text) }
        warnings = effect.split == nil && effect.warnings.isEmpty ? nil : effect.warnings
    }
}

extension API.Subset {
    fileprivate init(_ row: SplitEffect.Row) {
        zone = String(text: row.zone)
        value = row.value.map { String(text: $0) }
        count = row.count
        before = row.before
        after = row.after
    }
}
