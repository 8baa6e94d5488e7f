package import DiscoveryCore

extension API {
    /// How many instances an app has, by status. Unlisted instances count as waiting.
    package struct AppCount: JSONRecord {
        package var appid = ""
        package var env = ""
        package var up = 0
        package var waiting = 0
        /// Sorted.
        package var zones: [String] = []

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("appid", &appid)
            member("env", &env)
            member("up", &up)
            member("waiting", &waiting)
            member("zones", &zones)
        }
    }

    /// Why an instance is not serving. `ViewWriter` writes this form.
    package struct NotServing: JSONRecord {
        package var appid = ""
        package var zone = ""
        package var hostname = ""
        package var liveness = Liveness.healthy.name
        package var state = InstanceState.serving.name
        /// All that keeps the instance out of traffic.
        package var causes: [String] = []
        package var isFailingOpen = false
        /// The causes in words. Nil for a serving instance, and at a bilibili node.
        package var explanation: String?

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("appid", &appid)
            member("zone", &zone)
            member("hostname", &hostname)
            member("liveness", &liveness)
            member("state", &state)
            member("causes", &causes)
            member("failing_open", &isFailingOpen)
            member("explanation", &explanation, .sparse)
        }
    }

    /// The whole response to `search`, and to `fetchs` with `format=liveness`.
    package struct Listing: JSONRecord {
        package var apps = JSONMap<App>.blank
        /// A bilibili node ignores the format.
        package var notServing: [NotServing] = []

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("data", &apps)
            member("not_serving", &notServing, .optional)
        }

        package var rows: [(instance: Instance, standing: NotServing)] {
            let named = notServing.map { ([$0.appid, $0.zone, $0.hostname].map(\.exact), $0) }
            let known = Dictionary(named) { $1 }
            return apps.values.flatMap(\.instances).map { instance in
                var usual = NotServing()
                usual.state = (instance.isUp ? InstanceState.serving : .waiting).name
                usual.causes = instance.isUp ? [] : [Cause.client.name]
                return (instance, known[instance.key.names.dropFirst().map(\.exact)] ?? usual)
            }
        }
    }

    /// `BalanceWriter` writes this form.
    package struct Balance: JSONRecord {
        package var basis = ""
        package var targets: [Target] = []
        package var totalWeight: Int64 = 0
        package var latest: Int64 = 0

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("basis", &basis)
            member("instances", &targets)
            member("total_weight", &totalWeight)
            member("latest_timestamp", &latest)
        }
    }

    package struct Target: JSONRecord {
        package var zone = ""
        package var hostname = ""
        package var addrs: [String] = []
        package var version = ""
        package var metadata = JSONMap<String>.blank
        package var weight: Int64 = 0

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("zone", &zone)
            member("hostname", &hostname)
            member("addrs", &addrs)
            member("version", &version)
            member("metadata", &metadata)
            member("weight", &weight)
        }
    }

    /// The data of a dry run of `edit`.
    package struct Edit: JSONRecord {
        package var before = Instance()
        package var after = Instance()

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("before", &before)
            member("after", &after)
        }
    }

    /// The data of `imported`.
    package struct Imported: JSONRecord {
        /// Hexadecimal; see `ImporterConventions.digest`.
        package var digest = ""
        package var instances: [ImportedInstance] = []
        /// Whether the source has instances in apps that the caller may not write. Nil with
        /// `digest_only`.
        package var isTruncated: Bool?

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("digest", &digest)
            member("instances", &instances)
            member("truncated", &isTruncated, .sparse)
        }
    }

    package struct ImportedInstance: JSONRecord {
        package var status = 0
        package var appid = ""
        package var zone = ""
        package var hostname = ""
        package var version = ""
        package var addrs: [String] = []
        package var metadata = JSONMap<String>.blank

        package init() {}

        package mutating func map(_ member: inout JSONMembers) {
            member("status", &status)
            member("appid", &appid)
            member("zone", &zone)
            member("hostname", &hostname)
            member("version", &version, .optional)
            member("addrs", &addrs)
            member("metadata", &metadata)
        }
    }
}

extension API.Key {
    init(_ key: InstanceKey) {
        self.init()
        zone = String(text: key.packed[key.zone.range])
        env = String(text: key.packed[key.env.range])
        appid = String(text: key.packed[key.appid.range])
        hostname = String(text: key.packed[key.hostname.range])
    }
}

extension API.Instance {
    /// Without timestamps.
    init(_ instance: Instance) { self.init(instance.key, instance.shown, instance.status) }

    fileprivate init(_ key: InstanceKey, _ content: InstanceContent, _ status: InstanceStatus) {
        self.init()
        let parts = content.unpacked
        self.key = API.Key(key)
        self.status = Int(status.rawValue)
        region = String(text: parts.region)
        version = String(text: parts.version)
        addrs = parts.addrs.map { String(text: $0) }
        metadata = JSONMap(parts.metadata.map { (String(text: $0.key), String(text: $0.value)) })
    }
}

extension API.Edit {
    init(of key: InstanceKey, before: Examination.Declared, after: Examination.Declared) {
        self.before = API.Instance(key, before.content, before.status)
        self.after = API.Instance(key, after.content, after.status)
    }
}

extension WallTime: JSONCodable {
    package static var blank: Self { .epoch }
    package init(json: JSONTree) throws(Rejection) { self.init(try Int64(json: json)) }
    package var tree: JSONTree { .integer(nanoseconds) }
}

extension String {
    init(text bytes: some Collection<UInt8>) { self.init(decoding: bytes, as: UTF8.self) }
}
