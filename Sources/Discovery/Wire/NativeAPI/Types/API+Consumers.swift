package import DiscoveryCore

extension API {
    /// The data of `consumers`.
    package struct Consumers: JSONRecord {
        package var rows: [Consumer] = []
        package var isComplete = false
        /// Whether a limit or an ACL has left consumers out.
        package var isTruncated = false
        package var watchedSince = WallTime.epoch
        package var unheard: [String] = []

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("consumers", &rows)
            member("complete", &isComplete)
            member("truncated", &isTruncated)
            member("watched_since", &watchedSince)
            member("unheard", &unheard)
        }
    }

    package struct Consumer: JSONRecord {
        package var readsAllApps = false
        package var env = ""
        package var appid = ""
        /// The consumer's own app; empty if that is not known.
        package var caller = ""
        package var host = ""
        package var address = ""
        package var protocolName = ""
        package var principal = ""
        package var node = ""
        /// The name of a `WeightUse`.
        package var weights = ""
        /// Empty unless the consumer reads only one zone.
        package var zone = ""
        /// See `ReadReport.needsShape`.
        package var needsShape = false
        package var lastRead = WallTime.epoch

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("all_apps", &readsAllApps)
            member("env", &env)
            member("appid", &appid)
            member("caller", &caller)
            member("host", &host)
            member("address", &address)
            member("protocol", &protocolName)
            member("principal", &principal)
            member("node", &node)
            member("weights", &weights)
            member("zone", &zone)
            member("needs_shape", &needsShape, .sparse)
            member("last_read", &lastRead)
        }
    }
}

extension API.Consumers {
    init(_ report: ConsumerReport, among callers: MachineApps) {
        let found = report.rows(among: callers)
        rows = found.0.map(API.Consumer.init)
        isTruncated = found.1
        watchedSince = report.watchedSince
        unheard = report.unheard
        isComplete =
            unheard.isEmpty && !isTruncated && !rows.contains(where: \.readsAllApps)
            && report.time - watchedSince >= ConsumerReport.lifetime - .hour
    }
}

extension API.Consumer {
    fileprivate init(_ row: ConsumerReport.Row) {
        let (consumer, app) = (row.consumer, row.consumer.app)
        readsAllApps = consumer.readsAllApps
        env = String(text: app.packed[app.env.range])
        appid = String(text: app.packed[app.appid.range])
        caller = row.caller.map { String(text: $0.packed[$0.appid.range]) } ?? ""
        host = consumer.host
        address = consumer.client.address
        protocolName = consumer.client.protocolName
        principal = consumer.client.principal
        node = row.node
        weights = row.weightUse.name
        zone = row.zone
        needsShape = row.needsShape
        lastRead = row.lastRead
    }
}
