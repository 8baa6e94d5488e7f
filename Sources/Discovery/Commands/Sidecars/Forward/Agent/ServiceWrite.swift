internal import DiscoveryConsul
internal import DiscoveryCore
internal import DiscoveryEureka
internal import DiscoveryHTTP
internal import DiscoveryWire

/// What a registration or a deregistration is about.
struct ServiceWrite {
    enum Kind {
        /// Writes of Consul's API, which many clients never send again.
        case registration, deregistration, check
        /// Writes of the native API or Eureka's. A heartbeat can call for such a registration.
        case leaseRegistration, leaseDeregistration
        /// Keeps its place among the writes of its service, but is never acknowledged.
        case immediate
    }

    let kind: Kind
    /// Nil if only the nodes know the service of a check.
    let service: String?
    let checks: [String]

    /// Nil for any other request, and for one that a node would refuse as malformed.
    init?(_ request: AgentRequest) {
        if request.isNative {
            guard request.route == .register || request.route == .cancel,
                let (key, isPermanent) = Self.nativeInstance(request)
            else { return nil }
            let usual: Kind = request.route == .cancel ? .leaseDeregistration : .leaseRegistration
            self.init(isPermanent || request.isOfOperator ? .immediate : usual, key)
        } else if request.method == .put {
            self.init(consul: request)
        } else {
            guard let key = Self.eurekaInstance(request) else { return nil }
            self.init(request.method == .post ? .leaseRegistration : .leaseDeregistration, key)
        }
    }

    private init(_ kind: Kind, _ service: String?, checks: [String] = []) {
        (self.kind, self.service, self.checks) = (kind, service, checks)
    }

    private init?(consul request: AgentRequest) {
        let names = request.path.split(separator: "/", maxSplits: 4).map(String.init)
        guard names.starts(with: ["v1", "agent"]), names.count >= 4,
            names[2] == "service" || names[2] == "check"
        else { return nil }
        let isOfCheck = names[2] == "check"
        // An ID belongs to its namespace and its machine.
        func qualified(_ id: String, in namespace: String? = nil) -> String {
            let namespace = namespace ?? request.parameter("ns") ?? "default"
            let machine = request.header("x-forwarded-for").map { " of \($0)" } ?? ""
            return (namespace == "default" ? id : "\(namespace)/\(id)") + machine
        }
        if names.count == 5, names[3] == "deregister" {
            let id = qualified(names[4])
            self.init(
                isOfCheck ? .check : .deregistration, isOfCheck ? nil : id,
                checks: isOfCheck ? [id] : [])
        } else if names.count == 4, names[3] == "register",
            let subject = ConsulSubject(request.body.span, isOfCheck: isOfCheck)
        {
            self.init(
                isOfCheck ? .check : .registration,
                subject.service.map { qualified($0, in: subject.namespace) },
                checks: subject.checks.map { qualified($0, in: subject.namespace) })
        } else {
            return nil
        }
    }

    /// The `service` that a heartbeat of a lease is for.
    static func service(renewedBy request: AgentRequest) -> String? {
        request.isNative ? nativeInstance(request)?.key : eurekaInstance(request)
    }

    private static func nativeInstance(_ request: AgentRequest) -> (key: String, Bool)? {
        guard request.method == .post, let route = request.route else { return nil }
        var reader = RequestReader()
        var batch = Batch()
        let query = Array(request.target.utf8.drop { $0 != UInt8(ascii: "?") }.dropFirst())
        let type = Array((request.header("content-type") ?? "").utf8)
        let (key, isPermanent): (InstanceKey, Bool)
        do throws(Rejection) {
            switch try reader.read(
                route: route, query: query.span, body: request.body.span, contentType: type.span,
                holdHeader: nil, into: &batch
            ).operation {
            case .register(let registration):
                key = registration.key
                isPermanent = Declarations(registration.content).lifetime == .permanent
            case .renew(let renewal):
                (key, isPermanent) = (
                    InstanceKey(packed: Array(batch.bytes[renewal.key.range])), false
                )
            case .cancel(let cancel):
                (key, isPermanent) = (
                    InstanceKey(packed: Array(batch.bytes[cancel.key.range])), false
                )
            default: return nil
            }
        } catch {
            return nil
        }
        let parts = [key.env, key.appid, key.zone, key.hostname].map { key.packed[$0.range] }
        let name = Array(parts.joined(separator: ", ".utf8))
        return (String(decoding: name, as: UTF8.self), isPermanent)
    }

    private static func eurekaInstance(_ request: AgentRequest) -> String? {
        guard let encoded = request.eurekaPath, encoded.first == "apps",
            encoded.count == (request.method == .post ? 2 : 3)
        else { return nil }
        let names = encoded.map { String(decoding: Percent.decoded($0.utf8.span), as: UTF8.self) }
        let app = names[1].lowercased()
        let id =
            request.method == .post
            ? EurekaSubject.id(in: request.body.span, app: app) : names[2]
        return id.map { "\(app), \($0)" }
    }

    // MARK: Order

    func isRelated(to other: ServiceWrite) -> Bool {
        isOfService(of: other) || sharesCheck(with: other)
    }

    /// No service waits for a check, which a node can refuse for as long as a partition lasts.
    func waits(for earlier: ServiceWrite) -> Bool {
        earlier.kind != .check && isOfService(of: earlier) || sharesCheck(with: earlier)
    }

    /// No registration replaces a deregistration. A Consul service would inherit the old checks,
    /// and the predecessor of a program with a lease would stay listed.
    func replaces(_ earlier: ServiceWrite) -> Bool {
        switch (kind, earlier.kind) {
        case (.registration, .check), (.check, .check): sharesCheck(with: earlier)
        case (.registration, .registration), (.leaseRegistration, .leaseRegistration),
            (.deregistration, _), (.leaseDeregistration, _):
            isOfService(of: earlier)
        default: false
        }
    }

    private func isOfService(of other: ServiceWrite) -> Bool {
        service != nil && service == other.service
    }

    private func sharesCheck(with other: ServiceWrite) -> Bool {
        checks.contains(where: other.checks.contains)
    }
}
