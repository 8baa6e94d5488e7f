package import DiscoveryModel

extension API {
    /// The name of an instance, as members of another object.
    package struct Key: JSONRecord, Hashable {
        package var zone = ""
        package var env = ""
        package var appid = ""
        package var hostname = ""

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("zone", &zone)
            member("env", &env)
            member("appid", &appid)
            member("hostname", &hostname)
        }

        package var names: [String] { [env, appid, zone, hostname] }

        /// The key of the instance's app, without a zone and a hostname.
        package var app: Key {
            var app = self
            (app.zone, app.hostname) = ("", "")
            return app
        }

        package static func == (one: Key, other: Key) -> Bool {
            one.hostname.exact == other.hostname.exact && one.appid.exact == other.appid.exact
                && one.zone.exact == other.zone.exact && one.env.exact == other.env.exact
        }

        package var fields: [(String, String)] {
            Array(zip(["env", "appid", "zone", "hostname"], names))
        }
    }

    /// The one form in which commands, the library and peers read an instance. A node's
    /// `InstanceWriter` writes it without a copy.
    package struct Instance: JSONRecord {
        package var region = ""
        package var key = Key()
        package var addrs: [String] = []
        package var version = ""
        package var metadata = JSONMap<String>.blank
        package var status = 0
        package var registered: Int64?
        package var upSince: Int64?
        package var renewed: Int64?
        package var dirty: Int64?
        package var latest: Int64?

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("region", &region, .optional)
            key.map(&member)
            member("addrs", &addrs, .optional)
            member("version", &version, .optional)
            member("metadata", &metadata, .optional)
            member("status", &status)
            member("reg_timestamp", &registered, .sparse)
            member("up_timestamp", &upSince, .sparse)
            member("renew_timestamp", &renewed, .sparse)
            member("dirty_timestamp", &dirty, .sparse)
            member("latest_timestamp", &latest, .sparse)
        }

        package var isUp: Bool { status == 1 }

        /// The parameters of `register`.
        package var fields: [(String, String)] {
            let own = [("region", region), ("version", version), ("status", "\(status)")]
            return key.fields + own + [("metadata", metadata.tree.json)]
                + addrs.map { ("addrs", $0) }
        }

        /// Nil if the parts are too large for any node.
        package var content: InstanceContent? {
            InstanceContent(
                region: Array(region.utf8), version: Array(version.utf8),
                addrs: addrs.map { Array($0.utf8) },
                metadata: metadata.entries.map {
                    .init(key: Array($0.name.utf8), value: Array($0.value.utf8))
                })
        }
    }

    /// The data of `fetch` and `poll`.
    package struct App: JSONRecord {
        package var zones = JSONMap<[Instance]>.blank
        /// In one of two shapes; see `JSONTree.schedule`.
        package var scheduler = JSONTree.null
        package var latest: Int64 = 0

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            // A node that is set up for brpc has a plain list under the usual name.
            member(member.has("zone_instances") ? "zone_instances" : "instances", &zones)
            member("scheduler", &scheduler, .sparse)
            member("latest_timestamp", &latest, .sparse)
        }

        package var instances: [Instance] { zones.values.flatMap(\.self) }
    }
}
