internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

enum EurekaAction: String {
    case added = "ADDED"
    case modified = "MODIFIED"
    case deleted = "DELETED"
}

/// An instance as Eureka lists it. Spring's reader fails on a key that it does not know, and
/// Python's on an empty number.
struct EurekaInstance {
    private let id: String
    private let app: String
    private let record: EurekaRecord
    private var metadata: [(key: String, value: String)] = []
    private var status = EurekaStatus.down
    private var override: EurekaStatus?
    /// Whether the status is not simply that of the client's last register.
    private(set) var isModified = false
    /// Milliseconds since 1970.
    private var times: (registered: Int64, up: Int64, updated: Int64, dirty: Int64) = (0, 0, 0, 0)

    init(_ instance: Instance) {
        let facts = InstanceFacts(instance)
        let own = instance.shown.decoded(EurekaRecord.self, for: EurekaRecord.key)
        (id, app, record) = (facts.hostname, facts.appid.uppercased(), own ?? EurekaRecord(facts))
        metadata = facts.metadata
        // Spring prefers the instances of its own zone by this key.
        if own == nil, !metadata.contains(where: { $0.key == "zone" }) {
            metadata.append(("zone", facts.zone))
        }
        (status, override) = (EurekaStatus(of: instance), EurekaStatus.override(of: instance))
        isModified = override != nil || status != EurekaStatus.own(of: instance)
        // APISIX and Steeltoe prefer the override to the status.
        if override == .up, status != .up { override = nil }
        let updated = instance.version / Duration.millisecond
        times = (
            instance.registered.nanoseconds / Duration.millisecond,
            instance.upSince.nanoseconds / Duration.millisecond,
            updated, EurekaRecord.dirtyTime(of: instance) ?? updated
        )
    }

    /// For one of which nothing else is remembered. Most clients remove an instance by its ID.
    init(deleted id: String, of app: String) {
        (self.id, self.app) = (id, app)
        record = EurekaRecord(hostName: id, ipAddr: id, texts: ["vipAddress": app.lowercased()])
    }

    /// An instance that is up, has no VIP, and equals no other one; see `EurekaList.refill`.
    init(markerOf app: String) {
        (id, self.app, status) = ("marker.invalid", app, .up)
        record = EurekaRecord(hostName: id, ipAddr: id)
    }

    func serves(vip: String, isSecure: Bool) -> Bool {
        let names = record.texts[isSecure ? "secureVipAddress" : "vipAddress"] ?? ""
        return names.split(separator: ",").contains(vip[...])
    }

    func tree(in format: EurekaFormat, action: EurekaAction = .added) -> JSONTree {
        let fixed = JSONTree(members: [
            "instanceId": .text(id), "hostName": .text(record.hostName), "app": .text(app),
            "ipAddr": .text(record.ipAddr), "status": .text(status.rawValue),
            format == .json ? "overriddenStatus" : "overriddenstatus": .text(
                (override ?? .unknown).rawValue),
            "port": Self.tree(record.port), "securePort": Self.tree(record.securePort),
            "countryId": .integer(Int64(record.countryId)),
            "dataCenterInfo": dataCenter(in: format),
            "leaseInfo": lease, "metadata": Self.tree(metadata, in: format),
            "isCoordinatingDiscoveryServer": .text("false"),
            "lastUpdatedTimestamp": .text("\(times.updated)"),
            "lastDirtyTimestamp": .text("\(times.dirty)"), "actionType": .text(action.rawValue),
        ])
        let texts = EurekaRecord.textKeys.compactMap { key in
            record.texts[key].map { JSONTree.Member(name: key, value: .text($0)) }
        }
        return .object(fixed.members + texts)
    }

    /// Java creates the class that `@class` names, so no client's text goes there.
    private func dataCenter(in format: EurekaFormat) -> JSONTree {
        let name = ["Amazon", "Netflix"].contains(record.dataCenter) ? record.dataCenter : "MyOwn"
        let type = name == "Amazon" ? "AmazonInfo" : "InstanceInfo$DefaultDataCenterInfo"
        let metadata =
            name == "Amazon" ? record.dataCenterMetadata?.sorted { $0.key < $1.key } : nil
        return JSONTree(members: [
            "@class": .text("com.netflix.appinfo.\(type)"), "name": .text(name),
            "metadata": metadata.map { Self.tree($0, in: format) } ?? .null,
        ])
    }

    /// Lists are cached, so they have no time of the last heartbeat.
    private var lease: JSONTree {
        JSONTree(members: [
            "renewalIntervalInSecs": .integer(Int64(record.renewalSeconds)),
            "durationInSecs": .integer(Int64(record.leaseSeconds)),
            "registrationTimestamp": .integer(times.registered),
            "lastRenewalTimestamp": .integer(times.registered), "evictionTimestamp": .integer(0),
            "serviceUpTimestamp": .integer(times.up),
        ])
    }

    private static func tree(_ port: EurekaRecord.Port) -> JSONTree {
        JSONTree(members: [
            "$": .integer(Int64(port.number)), "@enabled": .text("\(port.isEnabled)"),
        ])
    }

    private static func tree(_ pairs: [(key: String, value: String)], in format: EurekaFormat)
        -> JSONTree
    {
        .object(
            pairs.filter { format.canHold(key: $0.key) }.map { .init(name: $0, value: .text($1)) })
    }
}
