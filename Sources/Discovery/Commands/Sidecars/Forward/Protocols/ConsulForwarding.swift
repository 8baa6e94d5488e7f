internal import DiscoveryConsul
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform

/// Consul's API. Its services have no lease, and many clients never register again.
struct ConsulForwarding: ForwardedProtocol {
    /// The other routes of `agent/` show the machine's own writes, which may be newer.
    private static let lists = ["health/", "catalog/", "kv/", "status/", "agent/self"].map {
        "/v1/" + $0
    }
    /// The parameters that cannot change a list.
    private static let irrelevant: Set = [
        "index", "wait", "stale", "max_stale", "consistent", "cached", "near",
    ]

    func kind(of request: AgentRequest) -> RequestKind {
        if request.method == .put { return Self.write(request).map { .write($0) } ?? .other }
        guard request.method == .get, Self.lists.contains(where: request.path.hasPrefix) else {
            return .other
        }
        let query = request.query
        let key = ListKey(request.encodedPath, query.compactMap(Self.inKey), of: request)
        return .list(
            ListRead(key: key, known: Self.index(query), ageLimit: Self.ageLimit(query, request)))
    }

    // MARK: Reads

    /// The one spelling of a parameter; nil if the list is the same without it.
    private static func inKey(_ pair: Headers.Field) -> Headers.Field? {
        switch (pair.name, pair.value.lowercased()) {
        case ("passing", ""), ("passing", "1"), ("passing", "t"), ("passing", "true"):
            ("passing", "")
        case ("passing", "0"), ("passing", "f"), ("passing", "false"), ("dc", ""), ("filter", ""),
            ("ns", ""), ("token", ""):
            nil
        case ("ns", _) where pair.value == "default",
            ("partition", _) where pair.value == "default":
            nil
        case ("tag", let tag): ("tag", tag)
        default: irrelevant.contains(pair.name) ? nil : pair
        }
    }

    /// Clients begin with 0 or 1, and neither names a list.
    private static func index(_ query: AgentRequest.Pairs) -> Int64 {
        let index = query["index"].flatMap { Int64($0) } ?? 0
        return index > 1 ? index : 0
    }

    /// As at a Consul agent, `Cache-Control` counts only with `cached`.
    private static func ageLimit(_ query: AgentRequest.Pairs, _ request: AgentRequest) -> TimeSpan {
        if query.contains(where: { $0.name == "consistent" }) { return .zero }
        if let limit = query["max_stale"].flatMap(GoDuration.nanoseconds), limit > 0 {
            return TimeSpan(nanoseconds: limit)
        }
        guard query.contains(where: { $0.name == "cached" }),
            let control = request.headers["Cache-Control"]?.lowercased()
        else { return .max }
        let words = control.split { ", =".contains($0) }
        func seconds(_ name: Substring) -> Int32? {
            words.drop { $0 != name }.dropFirst().first.flatMap { Int32($0) }
        }
        let usual = words.contains("must-revalidate") ? 0 : seconds("max-age")
        return (seconds("stale-if-error") ?? usual).map { Int64($0) * TimeSpan.second } ?? .max
    }

    func hold(of request: AgentRequest) -> TimeSpan? {
        guard request.method == .get, case let query = request.query,
            Self.index(query) > 0 || query["hash"] != nil
        else { return nil }
        let wait = query["wait"].flatMap(GoDuration.nanoseconds)
        return AgentRequest.hold(milliseconds: wait.map { $0 / 1_000_000 })
    }

    func shortened(_ request: AgentRequest, to milliseconds: Int64) -> AgentRequest {
        request.setting("wait", to: "\(milliseconds)ms")
    }

    func refresh(_ request: AgentRequest, after version: Int64, isOutdated: Bool) -> AgentRequest {
        version == 0 ? request : shortened(request.setting("index", to: "\(version)"), to: 1)
    }

    /// `X-Consul-KnownLeader` stays true, because some clients discard a list without a leader.
    func show(_ age: TimeSpan, in response: inout AgentResponse) {
        guard response.headers["X-Consul-LastContact"] != nil else { return }
        response.headers["X-Consul-LastContact"] = "\(age / TimeSpan.millisecond)"
    }

    // MARK: Writes

    /// Nil for any other request, and for one that a node would refuse as malformed.
    private static func write(_ request: AgentRequest) -> ServiceWrite? {
        let names = request.path.split(separator: "/", maxSplits: 4).map(String.init)
        guard names.count >= 4, names[1] == "agent" else { return nil }
        // An ID belongs to its namespace and its machine.
        func qualified(_ id: String, in namespace: String? = nil) -> String {
            let namespace = namespace ?? request.query["ns"] ?? "default"
            let machine = request.client.map { " of \($0)" } ?? ""
            return (namespace == "default" ? id : "\(namespace)/\(id)") + machine
        }
        switch (names[2], names[3], names.count == 5 ? qualified(names[4]) : nil) {
        case ("service", "deregister", let id?): return ServiceWrite(.deregistration, of: id)
        case ("check", "deregister", let id?): return ServiceWrite(.checkRemoval, checks: [id])
        case ("check", "update", _) where !ConsulSubject.isReport(request.body.span): return nil
        case ("check", let word, let id?) where ["pass", "warn", "fail", "update"].contains(word):
            return ServiceWrite(.report, checks: [id])
        case ("service", "register", nil), ("check", "register", nil):
            let isOfCheck = names[2] == "check"
            return ConsulSubject(request.body.span, isOfCheck: isOfCheck).map { subject in
                var write = ServiceWrite(
                    isOfCheck ? .check : .registration,
                    of: subject.service.map { qualified($0, in: subject.namespace) },
                    checks: subject.checks.map { qualified($0, in: subject.namespace) })
                write.place = ServiceWrite.place(among: subject.addresses)
                return write
            }
        default: return nil
        }
    }

    /// A successor must not inherit the old checks.
    func replacingDeregistration(_ registration: AgentRequest) -> AgentRequest {
        registration.setting("replace-existing-checks", to: "1")
    }
}
