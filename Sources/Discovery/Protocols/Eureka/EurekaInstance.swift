internal import DiscoveryCore
internal import DiscoveryProtocolKit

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
    /// Whether the status is not simply that of the client's last registration.
    private(set) var isModified = false
    private var evictionMark: Int64 = 0
    /// Milliseconds since 1970.
    private var times: (registered: Int64, up: Int64, updated: Int64, dirty: Int64) = (0, 0, 0, 0)

    /// `marksWeight`: lets a node restore the own weight if the provider sends this copy back.
    init(
        _ instance: Instance, as id: ArraySlice<UInt8>, for format: EurekaFormat,
        marksWeight: Bool = false
    ) {
        let facts = InstanceFacts(instance)
        let own = instance.shown.decoded(EurekaRecord.self, for: EurekaRecord.key)
        (self.id, app) = (String(decoding: id, as: UTF8.self), facts.appid.uppercased())
        record = own ?? EurekaRecord(facts, checks: instance.declared.checks, for: format)
        metadata = facts.metadata
        if let weight = instance.shapedWeight?.reduced {
            metadata = metadata.filter { $0.key != "weight" } + [("weight", "\(weight)")]
            if marksWeight {
                let sent = facts.metadata.first { $0.key == "weight" }?.value
                let ownWeight = sent.flatMap { Balancing.validWeight($0.utf8.span) } ?? 0
                metadata.append((ShapedWeight.markKey, "\(ownWeight) \(weight)"))
            }
        }
        if own == nil {
            metadata += Self.expectedMetadata(
                of: facts, id: id == instance.id ? facts.hostname : self.id
            ).filter { new in
                !new.value.isEmpty && !facts.metadata.contains { $0.key == new.key }
            }
        }
        (status, override) = (EurekaStatus(of: instance), EurekaStatus.override(of: instance))
        isModified = override != nil || status != EurekaStatus.own(of: instance)
        if EurekaStatus.own(of: instance) == .up { evictionMark = status.mark }
        // APISIX and Steeltoe prefer the override to the status.
        if override == .up, status != .up { override = nil }
        let updated = instance.version.time.milliseconds
        times = (
            instance.registered.milliseconds,
            instance.upSince.milliseconds,
            updated, EurekaRecord.dirtyTime(of: instance) ?? updated
        )
    }

    /// Spring prefers the instances of its own zone by the first key. kratos reads only the others.
    private static func expectedMetadata(of facts: InstanceFacts, id: String) -> [(
        key: String, value: String
    )] {
        [
            ("zone", facts.zone), ("Endpoints", facts.addresses.best(for: .any)?.url ?? ""),
            ("ID", id), ("Name", facts.appid), ("Version", facts.version),
        ]
    }

    /// For one of which nothing else is remembered. Most clients remove an instance by its ID.
    init(deleted id: String, of app: String) {
        (self.id, self.app) = (id, app)
        record = EurekaRecord(hostName: id, ipAddr: id, texts: ["vipAddress": app.lowercased()])
    }

    /// An instance that is up, has no VIP, and equals no other one; see `EurekaApp.refill`.
    init(markerOf app: String) {
        (id, self.app, status) = ("marker.invalid", app, .up)
        record = EurekaRecord(hostName: id, ipAddr: id)
    }

    mutating func addUsualWeight() {
        if metadata.contains(where: { $0.key == "weight" }) { return }
        metadata.append(("weight", "\(Balancing.weightUsual)"))
    }

    /// One item of a list of instances.
    func item(in format: EurekaFormat, action: EurekaAction = .added) -> [UInt8] {
        var out = EurekaWriter("instance", in: format)
        out.add("instanceId", id)
        out.add("hostName", record.hostName)
        out.add("app", app)
        out.add("ipAddr", record.ipAddr)
        out.add("status", status.rawValue)
        out.add(
            format.isJSON ? "overriddenStatus" : "overriddenstatus",
            (override ?? .unknown).rawValue)
        out.add("port", record.port)
        out.add("securePort", record.securePort)
        out.add("countryId", record.countryId)
        writeDataCenter(in: format, to: &out)
        writeLease(to: &out)
        Self.write(metadata, in: format, to: &out)
        out.add("isCoordinatingDiscoveryServer", "false")
        out.add("lastUpdatedTimestamp", String(times.updated))
        out.add("lastDirtyTimestamp", String(times.dirty))
        out.add("actionType", action.rawValue)
        for key in EurekaRecord.textKeys {
            if let text = record.texts[key] { out.add(key, text) }
        }
        out.close("instance")
        return out.bytes
    }

    /// Java creates the class that `@class` names, so no client's text goes there.
    private func writeDataCenter(in format: EurekaFormat, to out: inout EurekaWriter) {
        let isAmazon = record.dataCenter == "Amazon"
        out.open(
            "dataCenterInfo",
            type: isAmazon
                ? "com.netflix.appinfo.AmazonInfo"
                : "com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo")
        out.add("name", isAmazon || record.dataCenter == "Netflix" ? record.dataCenter : "MyOwn")
        if isAmazon, let metadata = record.dataCenterMetadata {
            Self.write(metadata.sorted { $0.key < $1.key }, in: format, to: &out)
        }
        out.close("dataCenterInfo")
    }

    /// Lists are cached, so they have no time of the last heartbeat.
    private func writeLease(to out: inout EurekaWriter) {
        out.open("leaseInfo")
        out.add("renewalIntervalInSecs", record.renewalSeconds)
        out.add("durationInSecs", record.leaseSeconds)
        out.add("registrationTimestamp", times.registered)
        out.add("lastRenewalTimestamp", times.registered)
        out.add("evictionTimestamp", evictionMark)
        out.add("serviceUpTimestamp", times.up)
        out.close("leaseInfo")
    }

    private static func write(
        _ metadata: [(key: String, value: String)], in format: EurekaFormat,
        to out: inout EurekaWriter
    ) {
        out.open("metadata")
        for (key, value) in metadata where format.canHold(key: key) {
            if format != .jsonForAPISIX || key != "weight" {
                out.add(key, value)
            } else if let weight = Int32(value), weight >= 0 {
                out.add(key, weight)
            }
        }
        out.close("metadata")
    }
}
