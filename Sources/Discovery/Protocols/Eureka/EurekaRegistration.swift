internal import DiscoveryCore
internal import DiscoveryPlatform
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The body of a registration, in JSON or XML.
struct EurekaRegistration {
    let id: [UInt8]
    /// What Netflix's server calls an instance that has its ID only in the metadata. `id` is then
    /// what Spring Cloud's server calls it.
    let alias: [UInt8]?
    let status: EurekaStatus
    /// Counts only for an instance that has none yet.
    let override: EurekaStatus?
    let dirtyTime: Int64?
    /// What is probably a mistake, although Eureka takes it.
    private(set) var warnings: [String] = []
    private var record: EurekaRecord
    private let metadata: [String: String]

    static let valuesMax = 2_000
    static let idKey = "instanceId"

    private static let hostForm = "a host name or an IP address"

    /// `app`: the name in the path, in lower case.
    init(body: Span<UInt8>, app: String) throws(Rejection) {
        // The first bracket decides, because `curl -d` labels every body as a form.
        let bracket = body.indices.first { "<{".utf8.contains(body[$0]) }
        let tree =
            bracket.map { body[$0] } == UInt8(ascii: "<")
            ? try XMLReader.read(body, valuesMax: Self.valuesMax)
            : try JSONTree.read(body, "the body", valuesMax: Self.valuesMax, isStrict: true)
        let form = #"the root of the body, as in {"instance": {...}} or <instance>"#
        try self.init(EurekaField(body: tree).requiredObject("instance", form), app: app)
    }

    init(_ instance: EurekaField, app: String) throws(Rejection) {
        var expected: String { "the app in the path, \(Message.quote(app.uppercased()))" }
        guard try instance.requiredText("app", expected).lowercased() == app else {
            throw instance["app"].wrong(mustBe: expected)
        }
        record = EurekaRecord(
            hostName: try instance.requiredText("hostName", Self.hostForm),
            ipAddr: try instance.requiredText("ipAddr", "an IP address"))
        let center = try instance.requiredObject("dataCenterInfo", "an object with a name")
        let centerName = try center.requiredText("name", "MyOwn or Amazon")
        // Java reads the name as an enum, and fails on a whole list for any other.
        record.dataCenter = ["Amazon", "Netflix"].contains(centerName) ? centerName : "MyOwn"
        let centerMetadata = center["metadata"].map()
        record.dataCenterMetadata = centerMetadata.isEmpty ? nil : centerMetadata
        metadata = instance["metadata"].map()
        let (host, stated) = (record.hostName, instance[Self.idKey].text())
        let usual = (centerName == "Amazon" ? centerMetadata["instance-id"] : nil) ?? host
        let inMetadata = metadata[Self.idKey].flatMap { $0.isEmpty ? nil : $0 }
        let name = stated ?? inMetadata.map { $0.hasPrefix(host) ? $0 : "\(host):\($0)" } ?? usual
        alias = stated == nil && name != usual ? Array(usual.utf8) : nil
        id = try Parameters([("instance.instanceId", name)]).name("instance.instanceId")
        if id.isEmpty { throw instance["instanceId"].wrong(mustBe: "a text") }
        let sent = EurekaStatus(rawValue: instance["status"].text()?.uppercased() ?? "UP")
        let mark = instance["leaseInfo"]["evictionTimestamp"].tree.scalarText.flatMap { Int64($0) }
        status = sent.map { $0.mark == mark ? .up : $0 } ?? .unknown
        let spellings = [
            instance["overriddenStatus"].text(), instance["overriddenstatus"].text(),
        ]
        let given = spellings[0] ?? spellings[1]
        override = given.flatMap(EurekaStatus.init).flatMap { $0 == .unknown ? nil : $0 }
        dirtyTime = try instance["lastDirtyTimestamp"].number()
        try Self.refuseReserved(metadata.keys.filter { $0 != ShapedWeight.markKey })
        for key in EurekaRecord.textKeys { record.texts[key] = instance[key].text() }
        if sent == nil { instance["status"].note(mustBe: EurekaStatus.choice) }
        if !InstanceFacts.isHost(record.hostName) {
            instance["hostName"].note(mustBe: Self.hostForm)
        }
        try readNumbers(instance)
        warnings = instance.notes.sentences
        let checks = metadata.compactMap {
            $0.key.hasPrefix(Declarations.checkKey) ? $0.value : nil
        }
        if let warning = SpringHealthPage.warning(about: checks) { warnings.append(warning) }
        if !record.port.isEnabled, !record.securePort.isEnabled {
            warnings.append("neither instance.port nor instance.securePort is an enabled number")
        }
    }

    private mutating func readNumbers(_ instance: EurekaField) throws(Rejection) {
        record.port = try port(instance["port"], isUsuallyOn: true) ?? record.port
        record.securePort =
            try port(instance["securePort"], isUsuallyOn: false) ?? record.securePort
        record.countryId = try instance["countryId"].number() ?? 1
        let lease = instance["leaseInfo"].object()
        if let seconds: Int32 = try lease["renewalIntervalInSecs"].number(), seconds > 0 {
            record.renewalSeconds = seconds
        }
        if let seconds: Int32 = try lease["durationInSecs"].number(), seconds > 0 {
            record.leaseSeconds = seconds
        }
    }

    private func port(_ field: EurekaField, isUsuallyOn: Bool) throws(Rejection)
        -> EurekaRecord.Port?
    {
        guard let port: UInt16 = try field.number() else { return nil }
        return EurekaRecord.Port(
            number: port, isEnabled: field["@enabled"].flag() ?? isUsuallyOn)
    }

    /// Clients may declare checks, but the other keys under `discovery.` are the node's.
    static func refuseReserved(_ keys: some Sequence<String>) throws(Rejection) {
        for key in keys where key.hasPrefix("discovery.") && !key.hasPrefix(Declarations.checkKey) {
            throw Rejection(
                "the metadata key \(Message.quote(key)) is reserved; only those that declare "
                    + "checks may begin with \"discovery.\"")
        }
    }

    var zone: String? { metadata["zone"] }

    /// `override`: one that the registration brings.
    func content(override: EurekaStatus?, caller: IPAddress?, _ context: ProtocolContext)
        throws(Rejection) -> InstanceContent
    {
        let parts = try parts(caller: caller)
        let own: [InstanceContent.Entry] = [
            .init(Declarations.leaseKey, "\(leaseSeconds)s"),
            OperatorActions.Kind.override.entry(override.map { Array($0.rawValue.utf8) }),
            .init(key: Array(ExternalIDs.aliasKey.utf8), value: alias.map(ExternalIDs.alias) ?? []),
        ]
        return try context.content(
            region: Array(context.node.region.utf8), version: parts.version, addrs: parts.addrs,
            metadata: parts.metadata + own.filter { !$0.value.isEmpty })
    }

    /// The content without a lease and an override.
    func parts(caller: IPAddress?) throws(Rejection) -> (
        version: [UInt8], addrs: [[UInt8]], metadata: [InstanceContent.Entry]
    ) {
        guard let host else {
            throw Rejection(
                Message.wrong(
                    "instance.ipAddr", Message.quote(record.ipAddr),
                    mustBe: "an IP address, unless hostName is one or a host name"))
        }
        let urls = endpoint.map { [$0] } ?? urls(at: host)
        let own: [InstanceContent.Entry] = [
            .init(EurekaRecord.key, json: record),
            .init(EurekaRecord.statusKey, status == .up ? "" : status.rawValue),
            .init(EurekaRecord.dirtyKey, dirtyTime.map { "\($0)" } ?? ""),
        ]
        let version = metadata["version"] ?? metadata["Version"] ?? ""
        return (
            version.unicodeScalars.prefix(250).flatMap(\.utf8),
            (urls.isEmpty ? [host] : urls).map { Array($0.utf8) },
            metadata(at: host, caller: caller).map { .init($0, $1) }
                + own.filter { !$0.value.isEmpty }
        )
    }

    /// kratos registers each of its endpoints as an instance, and has the scheme only in this key.
    private var endpoint: String? {
        guard let url = metadata["Endpoints"], let parts = URLParts(Array(url.utf8)),
            !parts.scheme.isEmpty, parts.port == record.port.number,
            String(decoding: parts.host, as: UTF8.self) == host
        else { return nil }
        return url
    }

    private func urls(at host: String) -> [String] {
        [("https", record.securePort), ("http", record.port)]
            .filter { $1.isEnabled && $1.number > 0 }
            .map { InstanceFacts.url(scheme: $0, host: host, port: $1.number) }
    }

    /// A check without a host means `ipAddr`, unless the registration comes from `host`: the node
    /// would refuse it at an address that it may not call.
    private func metadata(at host: String, caller: IPAddress?) -> [String: String] {
        guard metadata.keys.contains(where: { $0.hasPrefix(Declarations.checkKey) }) else {
            return metadata
        }
        let isMoved =
            host != record.ipAddr && IPAddress(host) != caller
            && InstanceFacts.isHost(record.ipAddr)
        let checked = isMoved ? record.ipAddr : host
        let moved = isMoved ? urls(at: checked).first : nil
        let actuator = actuatorBase(at: checked).flatMap { $0 == urls(at: host).first ? nil : $0 }
        var result = metadata
        for (key, value) in metadata where (key + ".").hasPrefix(Declarations.checkKey + ".") {
            let check = value.drop(while: \.isWhitespace)
            if let base = check.hasPrefix("/actuator/") ? actuator ?? moved : moved,
                check.hasPrefix("/")
            {
                result[key] = base + check
            } else if let moved, check.prefix(while: { !$0.isWhitespace }) == "tcp" {
                result[key] = "tcp\(moved.drop { $0 != ":" })\(check.dropFirst(3))"
            }
        }
        return result
    }

    /// What comes before `/actuator/` in Spring's pages. `healthCheckUrl` has the management port
    /// and the context path.
    private func actuatorBase(at host: String) -> String? {
        let page = "/actuator/health"
        // With a secure port, Spring still writes `http://` into `healthCheckUrl`.
        let key = record.securePort.isEnabled ? "secureHealthCheckUrl" : "healthCheckUrl"
        guard let url = record.texts[key], url.hasSuffix(page),
            let parts = URLParts(Array(url.utf8)),
            case let scheme = String(decoding: parts.scheme, as: UTF8.self),
            ["http", "https"].contains(scheme)
        else { return nil }
        let prefix = url.dropFirst(scheme.count + 3).drop { $0 != "/" }.dropLast(page.count)
        if prefix.contains(where: \.isWhitespace) { return nil }
        return InstanceFacts.url(scheme: scheme, host: host, port: parts.port) + prefix
    }

    /// Eureka in effect waits twice the duration, so settings that leave no room for a lost
    /// heartbeat work there.
    var leaseSeconds: Int {
        let (duration, interval) = (Int(record.leaseSeconds), Int(record.renewalSeconds))
        return min(max(5, min(2 * duration, max(duration, 3 * interval))), 3_600)
    }

    /// Where callers of other protocols go. Eureka's go to `hostName`, which behind NAT is the
    /// address of the machine and not `ipAddr`. A name there may be one that only its container
    /// knows.
    private var host: String? {
        let isOutside = IPAddress(record.hostName).map { named in
            named.bits != 0 && (!named.isLoopback || IPAddress(record.ipAddr)?.isLoopback != false)
        }
        return ((isOutside == true ? [record.hostName] : []) + [record.ipAddr, record.hostName])
            .first(where: InstanceFacts.isHost)
    }
}
