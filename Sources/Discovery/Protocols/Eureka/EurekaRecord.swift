internal import DiscoveryCore
internal import DiscoveryProtocolKit
internal import DiscoveryWire

enum EurekaStatus: String, CaseIterable {
    case up = "UP"
    case down = "DOWN"
    case starting = "STARTING"
    case outOfService = "OUT_OF_SERVICE"
    case unknown = "UNKNOWN"

    /// Completes "it must be".
    static let choice = "one of " + allCases.map(\.rawValue).joined(separator: ", ")

    /// At a registration, an override does not put an instance into service that cannot serve.
    func overridden(by override: EurekaStatus?) -> EurekaStatus {
        self == .up || self == .outOfService ? override ?? self : self
    }

    /// The `evictionTimestamp` of an instance that has said UP, and is shown with this status.
    /// fargo registers again with the copy that it has read, and the mark tells the node so.
    var mark: Int64 {
        switch self {
        case .up: 0
        case .outOfService: 1
        case .down: 2
        case .starting: 3
        case .unknown: 4
        }
    }

    /// Only UP takes traffic.
    var native: InstanceStatus { self == .up ? .up : .waiting }

    static func override(of instance: Instance) -> EurekaStatus? {
        instance.actions.override.flatMap {
            EurekaStatus(rawValue: String(decoding: $0, as: UTF8.self))
        }
    }

    /// What the client itself has said.
    static func own(of instance: Instance) -> EurekaStatus {
        instance.shown.text(for: EurekaRecord.statusKey).flatMap(EurekaStatus.init) ?? .up
    }

    /// What readers get, whichever protocol has registered, drained or checked the instance.
    init(of instance: Instance) {
        switch instance.availability.causes.first {
        case nil: self = .up
        case .client, .override:
            let said = Self.own(of: instance).overridden(by: Self.override(of: instance))
            self = said == .up ? .outOfService : said
        case .crash, .check: self = .down
        case .drain, .evacuation, .split, .maintenance, .machine, .superseded: self = .outOfService
        }
    }
}

/// What only Eureka's clients need of an instance.
struct EurekaRecord: JSONRecord {
    struct Port: JSONRecord {
        var number: UInt16 = 0
        var isEnabled = false

        mutating func map(_ member: inout JSONMembers) {
            member("isEnabled", &isEnabled)
            member("number", &number)
        }
    }

    var hostName = ""
    var ipAddr = ""
    var port = Port(number: 80, isEnabled: false)
    var securePort = Port(number: 443, isEnabled: false)
    /// The fields of `textKeys` that the client has sent.
    var texts: [String: String] = [:]
    var dataCenter = "MyOwn"
    var dataCenterMetadata: [String: String]?
    var countryId: Int32 = 1
    var renewalSeconds: Int32 = 30
    var leaseSeconds: Int32 = 90

    static let key = Instance.eurekaKey
    /// Heartbeats and counts read these two, so they are outside the JSON.
    static let statusKey = OperatorActions.clientStatusKey
    static let dirtyKey = "discovery.eureka.dirty"
    static let textKeys = [
        "appGroupName", "asgName", "homePageUrl", "statusPageUrl", "healthCheckUrl",
        "secureHealthCheckUrl", "vipAddress", "secureVipAddress",
    ]

    mutating func map(_ member: inout JSONMembers) {
        member("countryId", &countryId)
        member("dataCenter", &dataCenter)
        member("dataCenterMetadata", &dataCenterMetadata, .sparse)
        member("hostName", &hostName)
        member("ipAddr", &ipAddr)
        member("leaseSeconds", &leaseSeconds)
        member("port", &port)
        member("renewalSeconds", &renewalSeconds)
        member("securePort", &securePort)
        member("texts", &texts)
    }

    /// The client's `lastDirtyTimestamp`, by its own clock.
    static func dirtyTime(of instance: Instance) -> Int64? {
        instance.shown.text(for: dirtyKey).flatMap { Int64($0) }
    }
}

extension EurekaRecord {
    /// For an instance of another protocol. Clients call `hostName`, and find an app by its VIP.
    init(_ facts: InstanceFacts, checks: [Check], for format: EurekaFormat) {
        let main = facts.addresses.best(for: .plainHTTP)
        let secure = facts.addresses.best(for: .any) { $0.scheme == "https" }
        // Beside an `https://` address, only an `http://` one is known to serve the same callers.
        let plain = secure == nil || main?.scheme == "http" ? main : nil
        let host = (plain ?? secure)?.host ?? facts.bareHost ?? facts.hostname
        // JSON's readers put `hostName` into a URL as it is. Prometheus and vmagent, which read
        // XML, add the brackets.
        let needsBrackets = host.contains(":") && main != nil && format.isJSON
        self.init(hostName: needsBrackets ? "[\(host)]" : host, ipAddr: host)
        if let plain { port = Port(number: plain.port, isEnabled: true) }
        if let secure, secure.host == host {
            // Spring, Steeltoe and APISIX call the secure port whenever it is enabled.
            let prefersPlain = plain.map(facts.addresses.isNamedMain) == true
            securePort = Port(number: secure.port, isEnabled: !prefersPlain)
        }
        // Behind a comma, the name could list the instance under another app's VIP.
        let vip = facts.appid.replacing(",", with: "%2C")
        texts = ["vipAddress": vip, "secureVipAddress": vip]
        // Spring Boot Admin leaves out an instance without such a URL.
        if let check = checks.first(where: { $0.isHTTP && !$0.isUnsafe }) {
            texts[check.usesTLS ? "secureHealthCheckUrl" : "healthCheckUrl"] =
                "\(check.kind.rawValue)://\(check.authority)\(check.path)"
        }
    }
}
