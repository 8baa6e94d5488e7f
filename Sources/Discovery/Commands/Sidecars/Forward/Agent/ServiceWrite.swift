internal import DiscoveryCore
internal import DiscoveryPlatform

/// What a write is about, and how it stands to the other writes.
struct ServiceWrite {
    enum Kind {
        case registration, deregistration
        /// Writes of Consul's API. A report is the result of a TTL check.
        case check, checkRemoval, report
    }

    let kind: Kind
    /// Nil if only the nodes know the service of a check.
    let service: String?
    var checks: [String]
    /// Nil in Consul's API.
    let lease: TimeSpan?
    /// The first host and port that a registration names.
    var place: ServerAddress?
    /// False for a write that keeps its place among those of its service, but is never
    /// acknowledged.
    var mayBeKept = true

    init(_ kind: Kind, of service: String? = nil, checks: [String] = [], lease: TimeSpan? = nil) {
        (self.kind, self.service, self.checks, self.lease) = (kind, service, checks, lease)
    }

    var isOfService: Bool { kind == .registration || kind == .deregistration }
    var isRemoval: Bool { kind == .deregistration || kind == .checkRemoval }
    /// Nothing would tell a node that the provider has died since, so it has to show life first.
    var needsLife: Bool { kind == .registration && lease != nil }
    /// Heartbeats and leases mend the loss of the other writes.
    var needsFolder: Bool { lease == nil && kind != .report }

    var title: String {
        let subject = isOfService ? service ?? "" : "the check \(checks[0])"
        let noun = kind == .report ? "report" : isRemoval ? "deregistration" : "registration"
        return "the \(noun) of \(subject)"
    }

    func isRelated(to other: ServiceWrite) -> Bool {
        hasService(of: other) || checks.contains(where: other.checks.contains)
    }

    /// As in Consul, a registration leaves the checks alone that it does not name.
    func replaces(_ earlier: ServiceWrite) -> Bool {
        if isOfService, earlier.isOfService { return hasService(of: earlier) }
        if kind == .deregistration { return isRelated(to: earlier) }
        return !earlier.isOfService && (kind == .report) == (earlier.kind == .report)
            && checks.contains(where: earlier.checks.contains)
    }

    private func hasService(of other: ServiceWrite) -> Bool {
        service != nil && service == other.service
    }

    static func place(among addresses: [[UInt8]]) -> ServerAddress? {
        addresses.lazy.compactMap { ServerAddress(address: String(decoding: $0, as: UTF8.self)) }
            .first
    }

    /// Where the provider accepts connections. It is always on the client's machine, whatever the
    /// registration says. `client`: nil for this machine, which has the addresses `own`.
    func port(of client: String?, own: [String]) -> ServerAddress? {
        guard let place else { return nil }
        let isOwn = IPAddress(place.host)?.isLoopback == true || own.contains(place.host)
        return ServerAddress(host: client ?? (isOwn ? place.host : "127.0.0.1"), port: place.port)
    }
}
