internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

/// The body of a register, in JSON or XML.
struct EurekaRegistration {
    let id: [UInt8]
    let status: EurekaStatus
    /// Counts only for an instance that has none yet.
    let override: EurekaStatus?
    let dirtyTime: Int64?
    private var record: EurekaRecord
    private let metadata: [String: String]

    static let valuesMax = 2_000

    /// `app`: the name in the path, in lower case.
    init(body: Span<UInt8>, app: String) throws(Rejection) {
        var start = 0
        if body.count >= 3, [0xEF, 0xBB, 0xBF].holdsSame(as: body.extracting(..<3)) { start = 3 }
        while start < body.count, body[start] <= 0x20 { start += 1 }
        let text = body.extracting(start...)
        let tree =
            !text.isEmpty && text[0] == UInt8(ascii: "<")
            ? try XMLReader.read(text, valuesMax: Self.valuesMax)
            : try JSONTree.read(text, "the body", valuesMax: Self.valuesMax)
        try self.init(tree["instance"], app: app)
    }

    private init(_ tree: JSONTree, app: String) throws(Rejection) {
        guard try Self.required(tree["app"], "app").lowercased() == app else {
            throw Rejection("Mismatched appName: the body has another one than the path")
        }
        record = EurekaRecord(
            hostName: try Self.required(tree["hostName"], "hostName"),
            ipAddr: try Self.required(tree["ipAddr"], "ipAddr"))
        let center = tree["dataCenterInfo"]
        let centerName = try Self.required(center["name"], "dataCenterInfo.name")
        // Java reads the name as an enum, and fails on a whole list for any other.
        record.dataCenter = ["Amazon", "Netflix"].contains(centerName) ? centerName : "MyOwn"
        let centerMetadata = Self.map(center["metadata"])
        record.dataCenterMetadata = centerMetadata.isEmpty ? nil : centerMetadata
        let name =
            Self.text(tree["instanceId"])
            ?? (centerName == "Amazon" ? centerMetadata["instance-id"] : nil) ?? record.hostName
        id = try Parameters([("instanceId", name)]).name("instanceId")
        if id.isEmpty { throw Rejection("Missing instanceId") }
        status =
            Self.text(tree["status"]).map { EurekaStatus(rawValue: $0.uppercased()) ?? .unknown }
            ?? .up
        let given = Self.text(tree["overriddenStatus"]) ?? Self.text(tree["overriddenstatus"])
        override = given.flatMap(EurekaStatus.init).flatMap { $0 == .unknown ? nil : $0 }
        dirtyTime = try Self.number(tree["lastDirtyTimestamp"], "lastDirtyTimestamp")
        metadata = Self.map(tree["metadata"])
        try Self.refuseReserved(metadata.keys)
        for key in EurekaRecord.textKeys { record.texts[key] = Self.text(tree[key]) }
        try readNumbers(tree)
    }

    private mutating func readNumbers(_ tree: JSONTree) throws(Rejection) {
        record.port = try Self.port(tree["port"], "port", isUsuallyOn: true) ?? record.port
        record.securePort =
            try Self.port(tree["securePort"], "securePort", isUsuallyOn: false) ?? record.securePort
        record.countryId = try Self.number(tree["countryId"], "countryId") ?? 1
        let lease = tree["leaseInfo"]
        if let seconds: Int32 = try Self.number(
            lease["renewalIntervalInSecs"], "renewalIntervalInSecs"),
            seconds > 0
        {
            record.renewalSeconds = seconds
        }
        if let seconds: Int32 = try Self.number(lease["durationInSecs"], "durationInSecs"),
            seconds > 0
        {
            record.leaseSeconds = seconds
        }
    }

    /// Clients may declare checks, but the other keys under `discovery.` are the node's.
    static func refuseReserved(_ keys: some Sequence<String>) throws(Rejection) {
        for key in keys where key.hasPrefix("discovery.") && !key.hasPrefix(Declarations.checkKey) {
            throw Rejection("the metadata key \(Message.quote(key)) is reserved")
        }
    }

    /// `override`: one that the register brings.
    func content(override: EurekaStatus?, _ context: ProtocolContext) throws(Rejection)
        -> InstanceContent
    {
        guard let host = [record.ipAddr, record.hostName].first(where: InstanceFacts.isHost) else {
            throw Rejection("neither ipAddr nor hostName is an IP address or a host name")
        }
        let urls = [("https", record.securePort), ("http", record.port)]
            .filter { $1.isEnabled && $1.number > 0 }
            .map { InstanceFacts.url(scheme: $0, host: host, port: $1.number) }
        let own: [InstanceContent.Entry] = [
            .init(EurekaRecord.key, json: record), .init(Declarations.leaseKey, "\(leaseSeconds)s"),
            .init(EurekaRecord.statusKey, status == .up ? "" : status.rawValue),
            .init(EurekaRecord.dirtyKey, dirtyTime.map { "\($0)" } ?? ""),
            Orders.Kind.override.entry(override.map { Array($0.rawValue.utf8) }),
        ]
        return try context.content(
            region: Array(context.node.region.utf8),
            version: (metadata["version"] ?? "").unicodeScalars.prefix(250).flatMap(\.utf8),
            addrs: (urls.isEmpty ? [host] : urls).map { Array($0.utf8) },
            metadata: metadata.map { .init($0, $1) } + own.filter { !$0.value.isEmpty })
    }

    /// Eureka in effect waits twice the duration, so settings that leave no room for a lost
    /// heartbeat work there.
    private var leaseSeconds: Int {
        let (duration, interval) = (Int(record.leaseSeconds), Int(record.renewalSeconds))
        return min(max(5, min(2 * duration, max(duration, 3 * interval))), 3_600)
    }

    // MARK: Values

    /// Nil for an empty text too.
    private static func text(_ tree: JSONTree) -> String? {
        (tree.scalarText ?? tree["$"].scalarText).flatMap { $0.isEmpty ? nil : $0 }
    }

    private static func required(_ tree: JSONTree, _ name: String) throws(Rejection) -> String {
        guard let text = text(tree) else { throw Rejection("Missing \(name)") }
        return text
    }

    private static func number<Number: FixedWidthInteger>(_ tree: JSONTree, _ name: String)
        throws(Rejection) -> Number?
    {
        guard let text = text(tree) else { return nil }
        guard let number = Number(text.filter { !$0.isWhitespace }) else {
            throw Rejection(
                Message.wrong(
                    name, Message.quote(text), mustBe: "a whole number up to \(Number.max)"))
        }
        return number
    }

    private static func port(_ tree: JSONTree, _ name: String, isUsuallyOn: Bool) throws(Rejection)
        -> EurekaRecord.Port?
    {
        guard let port: UInt16 = try number(tree, name) else { return nil }
        let isEnabled = text(tree["@enabled"]).map { $0.lowercased() == "true" } ?? isUsuallyOn
        return EurekaRecord.Port(number: port, isEnabled: isEnabled)
    }

    /// Java marks an empty map with `@class`.
    private static func map(_ tree: JSONTree) -> [String: String] {
        let pairs = tree.members.filter { $0.name != "@class" && $0.name != "$" }
            .map { ($0.name, $0.value.scalarText ?? ($0.value == .null ? "" : $0.value.json)) }
        return Dictionary(pairs) { $1 }
    }
}
