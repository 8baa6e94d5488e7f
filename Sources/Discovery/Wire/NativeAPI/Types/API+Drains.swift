package import DiscoveryCore

extension API {
    /// Which nodes know of an operator action, as members of its report.
    package struct Delivery: JSONRecord {
        package var told: [String] = []
        package var untold: [String] = []

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("told", &told)
            member("untold", &untold)
        }
    }

    /// The data of `drain` and `undrain`.
    package struct DrainReport: JSONRecord {
        package var key = Key()
        package var end = WallTime.epoch
        package var delivery = Delivery()
        /// Nil without a store.
        package var isStored: Bool?
        /// The name of a `DrainReport.Emptied`.
        package var empties: String?
        package var warnings: [String] = []

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            key.map(&member)
            member("end_timestamp", &end)
            delivery.map(&member)
            member("stored", &isStored, .sparse)
            member("empties", &empties, .sparse)
            member("warnings", &warnings, .sparse)
        }
    }

    /// An item of `drains`.
    package struct Drain: JSONRecord {
        package var key = Key()
        /// The status that the client has given; 0 if the instance is not registered.
        package var status = 0
        package var reason = ""
        package var author = ""
        package var begin = WallTime.epoch
        package var end = WallTime.epoch

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            key.map(&member)
            member("status", &status)
            member("reason", &reason)
            member("author", &author)
            member("begin_timestamp", &begin)
            member("end_timestamp", &end)
        }
    }
}

extension API.DrainReport {
    init(_ report: DrainReport) {
        key = API.Key(report.key)
        end = report.end
        delivery.told = report.told
        delivery.untold = report.untold
        isStored = report.isStored
        empties = report.emptied?.rawValue
        warnings = report.warnings
    }
}

extension API.Drain {
    package init(_ entry: DrainEntry) {
        key = API.Key(entry.key)
        status = Int(entry.status?.rawValue ?? 0)
        reason = String(text: entry.drain.reason)
        author = String(text: entry.drain.author)
        begin = entry.begin
        end = entry.end
    }
}
