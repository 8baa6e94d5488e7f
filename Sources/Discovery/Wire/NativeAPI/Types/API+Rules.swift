package import DiscoveryCore

extension API {
    /// The data of `orders`.
    package struct Rules: JSONRecord {
        package var files: [FileRule] = []
        package var maintenances: [Maintenance] = []
        package var rules: [Rule] = []
        /// The zones from which requests spill over.
        package var spilling: [String] = []
        /// Each begins with the name of a rule.
        package var warnings: [String] = []
        /// The app of each warning.
        package var warnedApps: [AppName] = []

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("files", &files, .sparse)
            member("maintenances", &maintenances, .sparse)
            member("orders", &rules)
            member("spilling", &spilling)
            member("warnings", &warnings, .sparse)
            member("warned_apps", &warnedApps, .sparse)
        }
    }

    /// A traffic rule. Each kind has only some of the optional members.
    package struct Rule: JSONRecord {
        package var env: String?
        package var appid: String?
        package var kind = ""
        package var name = ""
        package var callers: String?
        package var shares: JSONMap<Int64>?
        package var spillOver: Int64?
        package var by: String?
        package var percents: JSONMap<Int64>?
        package var excluded: Int?
        package var isExempt: Bool?
        package var warmUpSeconds: Int64?
        package var zone: String?
        package var machine: String?
        package var coversAllZones: Bool?
        package var evacuated: Int?
        package var exemptApps: Int?
        package var reason = ""
        package var author = ""
        package var begin = WallTime.epoch
        package var end: WallTime?

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("env", &env, .sparse)
            member("appid", &appid, .sparse)
            member("kind", &kind)
            member("name", &name)
            member("callers", &callers, .sparse)
            member("shares", &shares, .sparse)
            member("spill_over", &spillOver, .sparse)
            member("by", &by, .sparse)
            member("percents", &percents, .sparse)
            member("excluded", &excluded, .sparse)
            member("exempt", &isExempt, .sparse)
            member("warm_up_seconds", &warmUpSeconds, .sparse)
            member("zone", &zone, .sparse)
            member("machine", &machine, .sparse)
            member("all_zones", &coversAllZones, .sparse)
            member("evacuated", &evacuated, .sparse)
            member("spared_apps", &exemptApps, .sparse)
            member("reason", &reason)
            member("author", &author)
            member("begin_timestamp", &begin)
            member("end_timestamp", &end, .sparse)
        }

        /// Whether this is the end of a rule.
        package var isEnd: Bool { end == begin }
    }

    /// The name of an app, as members of another object.
    package struct AppName: JSONRecord {
        package var env = ""
        package var appid = ""

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("env", &env)
            member("appid", &appid)
        }

        package init(env: String, appid: String) { (self.env, self.appid) = (env, appid) }

        package var fullName: String { "\(env)/\(appid)" }
        package var fields: [(String, String)] { [("env", env), ("appid", appid)] }
    }

    /// A rule of a scheduler file.
    package struct FileRule: JSONRecord {
        package var app = AppName()
        package var name = ""
        package var callers = ""
        package var shares = JSONMap<Int64>.blank

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            app.map(&member)
            member("name", &name)
            member("callers", &callers)
            member("shares", &shares)
        }
    }

    /// A machine in maintenance.
    package struct Maintenance: JSONRecord {
        package var env = ""
        package var zone = ""
        package var machine = ""
        package var excluded = 0
        package var reason = ""
        package var begin = WallTime.epoch

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("env", &env)
            member("zone", &zone)
            member("machine", &machine)
            member("excluded", &excluded)
            member("reason", &reason)
            member("begin_timestamp", &begin)
        }
    }
}

extension API.AppName {
    package init(_ app: AppKey) {
        env = String(text: app.packed[app.env.range])
        appid = String(text: app.packed[app.appid.range])
    }
}

extension JSONMap<Int64> {
    init(shares: [ZoneSchedule.Share]) {
        self.init(shares.map { (String(text: $0.zone), $0.weight) })
    }
}

extension API.Rules {
    package init(_ listing: TrafficListing, countMax: Int = .max) {
        files = listing.fileSchedules.prefix(countMax).flatMap { app, schedule in
            schedule.rules.map { rule in
                var file = API.FileRule()
                file.app = API.AppName(app)
                file.name = OperatorRule.Subject.shares(app, from: rule.caller).name
                file.callers = String(text: rule.caller)
                file.shares = JSONMap(shares: rule.shares)
                return file
            }
        }
        maintenances = listing.maintenances.prefix(countMax).map(API.Maintenance.init)
        rules = listing.entries.prefix(countMax).map(API.Rule.init)
        spilling = listing.spilling.map { String(text: $0) }
        warnings = Array(listing.warnings.prefix(countMax))
        warnedApps = listing.faults.prefix(countMax).map { API.AppName($0.app) }
    }

    /// Only the rules of single apps, because the other rules have counts that cover all apps.
    package init(_ listing: TrafficListing, of isIncluded: (AppKey) -> Bool, countMax: Int) {
        rules = listing.entries.filter { $0.subject.app.map(isIncluded) == true }.prefix(countMax)
            .map(API.Rule.init)
        warnings = listing.faults.filter { isIncluded($0.app) }.prefix(countMax)
            .map { "\($0.rule): \($0.cause)" }
    }
}

extension API.Rule {
    init(_ entry: TrafficEntry) {
        let (subject, rule) = (entry.subject, entry.rule)
        appid = subject.app.map { API.AppName($0).appid }
        env = subject.app.map { API.AppName($0).env } ?? subject.env.map { String(text: $0) }
        kind = subject.kind.rawValue
        name = subject.name
        switch subject {
        case .shares(_, let zone):
            callers = String(text: zone)
            shares = JSONMap(shares: rule.shares)
        case .machine(let host, _):
            machine = String(text: host)
            coversAllZones = rule.coversAllZones
        case .spillOver, .envSpillOver: spillOver = rule.percent
        case .warmUp, .envWarmUp: warmUpSeconds = rule.window / TimeSpan.second
        case .drain, .schedule, .zone, .split: break
        }
        if let split = rule.split {
            by = String(text: split.key.text)
            percents = JSONMap(split.shares.map { (String(text: $0.value), $0.percent) })
            excluded = entry.excludedCount
            isExempt = entry.exemptCount > 0
        }
        if let evacuatedZone = subject.evacuatedZone {
            zone = String(text: evacuatedZone)
            evacuated = entry.excludedCount
            exemptApps = entry.exemptCount
        }
        reason = String(text: rule.reason)
        author = String(text: rule.author)
        begin = entry.begin
        end = entry.end
    }
}

extension API.Maintenance {
    fileprivate init(_ maintenance: MachineMaintenance) {
        let (record, key) = (maintenance.record, API.Key(maintenance.record.key))
        env = key.env
        zone = key.zone
        machine = String(text: maintenance.machine)
        excluded = maintenance.services.count
        begin = record.registered
        let checks = record.content.json(for: MachineRecords.fixedChecksKey)
        reason = checks.items.first?["notes"].text ?? ""
    }
}
