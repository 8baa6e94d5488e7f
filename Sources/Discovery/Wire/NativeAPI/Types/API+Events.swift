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
        package var ageMilliseconds: Int64 = 0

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
            member("silent_milliseconds", &ageMilliseconds)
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
            member("complete_since", &completeSince)
            member("unheard", &unheard)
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
        /// Events up to this time may be missing.
        package var cutUntil: WallTime?

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("events", &events)
            member("instances", &instances)
            member("evictions_paused", &isSelfPreserving)
            member("unheard", &unheard)
            member("failing_open", &isFailingOpen, .sparse)
            member("cut_until", &cutUntil, .sparse)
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
        ageMilliseconds = event.age / TimeSpan.millisecond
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
        cutUntil = report.cutUntil
    }
}
