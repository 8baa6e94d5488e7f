package import DiscoveryCore

extension API {
    package struct Event: JSONRecord {
        package var time = WallTime.epoch
        package var kindName = ""
        /// Nil in a `Story`.
        package var env: String?
        package var appid = ""
        package var zone = ""
        package var hostname = ""
        package var version: Int64 = 0
        package var node = ""
        package var author = ""
        package var text = ""
        package var principal = ""
        package var protocolName = ""
        /// Empty unless the event is about a traffic rule.
        package var rule = ""
        package var silentMilliseconds: Int64 = 0

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("time", &time)
            member("kind", &kindName)
            member("env", &env, .sparse)
            member("appid", &appid)
            member("zone", &zone)
            member("hostname", &hostname)
            member("version", &version)
            member("node", &node)
            member("author", &author)
            member("text", &text)
            member("principal", &principal, .sparse)
            member("protocol", &protocolName, .sparse)
            member("rule", &rule, .sparse)
            member("silent_milliseconds", &silentMilliseconds, .optional)
        }

        /// Nil for a kind of a later release.
        package var kind: DiscoveryCore.Event.Kind? {
            DiscoveryCore.Event.Kind.allCases.first { $0.name == kindName }
        }
    }

    /// The data of `events`.
    package struct EventPage: JSONRecord {
        package var events: [Event] = []
        package var cursor = ""
        package var hasGap = false
        package var hasMore = false
        package var rememberedSince = WallTime.epoch
        package var completeSince = WallTime.epoch
        package var unheard: [String] = []

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("events", &events)
            member("cursor", &cursor)
            member("gap", &hasGap)
            member("more", &hasMore)
            member("remembered_since", &rememberedSince)
            member("complete_since", &completeSince, .optional)
            member("unheard", &unheard, .optional)
        }
    }

    /// The data of `why`.
    package struct Story: JSONRecord {
        /// The oldest first.
        package var events: [Event] = []
        /// The registered instances with the hostname that was asked for.
        package var instances: [Presence] = []
        package var isSelfPreserving = false
        /// The nodes that have not responded.
        package var unheard: [String] = []
        package var isFailingOpen = false

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("events", &events)
            member("instances", &instances)
            member("evictions_paused", &isSelfPreserving)
            member("unheard", &unheard)
            member("failing_open", &isFailingOpen, .sparse)
        }
    }

    /// The present state of an instance. Releases before 1.3 have no liveness and no state.
    package struct Presence: JSONRecord {
        package var zone = ""
        package var status = 0
        package var liveness: String?
        package var state: String?
        package var hasShare = true
        package var isDrained = false
        package var isOverdue = false
        package var silentMilliseconds: Int64 = 0
        package var warning: Finding?
        package var critical: Finding?
        package var isPermanent = false
        package var isUnlisted = false
        package var isSuperseded = false
        package var maintenance: String?
        package var override: String?
        /// The hostname of the machine's record that keeps the instance out.
        package var machine: String?
        package var split: String?
        package var evacuation: String?
        package var checker: String?

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("zone", &zone)
            member("status", &status)
            member("liveness", &liveness, .sparse)
            member("state", &state, .sparse)
            member("has_share", &hasShare, .optional)
            member("drained", &isDrained)
            member("overdue", &isOverdue)
            member("silent_milliseconds", &silentMilliseconds)
            member("warning", &warning, .sparse)
            member("critical", &critical, .sparse)
            member("permanent", &isPermanent, .sparse)
            member("hidden", &isUnlisted, .sparse)
            member("superseded", &isSuperseded, .sparse)
            member("maintenance", &maintenance, .sparse)
            member("override", &override, .sparse)
            member("machine", &machine, .sparse)
            member("split", &split, .sparse)
            member("evacuation", &evacuation, .sparse)
            member("checked_by", &checker, .sparse)
        }
    }

    package struct Finding: JSONRecord {
        package var reason = ""
        package var node = ""
        package var since = WallTime.epoch

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("reason", &reason)
            member("node", &node)
            member("since", &since)
        }
    }
}

extension API.Event {
    fileprivate init(_ event: Event, namesEnv: Bool) {
        let place = EventPlace(event)
        time = event.time
        kindName = event.kind.name
        env = namesEnv ? String(text: place.env) : nil
        appid = String(text: place.appid)
        zone = String(text: place.zone)
        hostname = String(text: place.hostname)
        version = event.version.rawValue
        node = String(text: event.origin)
        author = event.author.address
        text = String(text: event.text)
        principal = event.author.principal
        protocolName = event.author.protocolName
        rule = event.ruleName
        silentMilliseconds = event.silence / TimeSpan.millisecond
    }
}

extension API.EventPage {
    init(_ page: FeedPage) {
        events = page.events.map { API.Event($0, namesEnv: true) }
        cursor = page.cursor.text
        hasGap = page.hasGap
        hasMore = page.hasMore
        rememberedSince = page.rememberedSince
        completeSince = page.completeSince
        unheard = page.unheard
    }
}

extension API.Story {
    init(_ report: EventReport) {
        events = report.events.map { API.Event($0, namesEnv: false) }
        instances = report.rows.map(API.Presence.init)
        isSelfPreserving = report.isSelfPreserving
        unheard = report.unheard
        isFailingOpen = report.isFailingOpen
    }
}

extension API.Presence {
    fileprivate init(_ row: EventReport.Row) {
        zone = API.Key(row.key).zone
        status = Int(row.status.rawValue)
        liveness = row.liveness.name
        state = row.state.name
        hasShare = row.hasShare
        isDrained = row.isDrained
        isOverdue = row.isOverdue
        silentMilliseconds = row.silence / TimeSpan.millisecond
        if let health = row.health {
            var finding = API.Finding()
            finding.reason = String(text: health.reason.text)
            finding.node = String(text: health.observer)
            finding.since = WallTime(health.since.rawValue)
            if health.state == .critical { critical = finding } else { warning = finding }
        }
        isPermanent = row.isPermanent
        (isUnlisted, isSuperseded) = (row.isHidden, row.isSuperseded)
        maintenance = row.orders.maintenance.map { String(text: $0) }
        override = row.orders.override.map { String(text: $0) }
        machine = row.machineRecord.map { API.Key($0).hostname }
        if row.exclusion?.kind == .split {
            split = row.exclusion?.name
        } else {
            evacuation = row.exclusion?.name
        }
        checker = row.checker
    }
}
