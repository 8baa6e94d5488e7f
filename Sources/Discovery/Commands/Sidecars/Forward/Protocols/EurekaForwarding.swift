internal import DiscoveryCore
internal import DiscoveryEureka
internal import DiscoveryHTTP
internal import DiscoveryWire

/// Eureka's API.
struct EurekaForwarding: ForwardedProtocol {
    static let allApps = "/eureka/apps"
    /// APISIX gets weights as numbers.
    private static let dialect = "lua-resty-http"

    /// The decoded names below `/eureka/` or `/eureka/v2/`.
    private let names: [String]

    init(encodedPath: Substring) {
        let all = encodedPath.utf8.split(separator: UInt8(ascii: "/")).dropFirst().map {
            String(decoding: Percent.decoded(Array($0).span), as: UTF8.self)
        }
        names = all.first == "v2" ? Array(all.dropFirst()) : all
    }

    /// A node tells Eureka's clients apart by `Accept-Encoding`, and gives them different deltas.
    var isDelta: Bool { names == ["apps", "delta"] }

    func kind(of request: AgentRequest) -> RequestKind {
        switch (request.method, names.first, names.count) {
        case (.get, _, _) where isDelta: return .delta(of: Self.key(["apps"], request))
        case (.get, "apps", 1), (.get, "vips", 2), (.get, "svips", 2):
            return .list(ListRead(key: Self.key(names, request)))
        case (.get, "apps", 2):
            return .list(ListRead(key: Self.key(["apps", names[1].uppercased()], request)))
        case (.put, "apps", 3): return .heartbeat(of: instance(names[2]))
        case (.put, "apps", 4), (.delete, "apps", 4): return .update(of: [instance(names[2])])
        case (.delete, "apps", 3):
            let lease = NodeSettings().lease
            return .write(ServiceWrite(.deregistration, of: instance(names[2]), lease: lease))
        case (.post, "apps", 2):
            guard let subject = subject(of: request) else { return .other }
            var write = ServiceWrite(.registration, of: instance(subject.id), lease: subject.lease)
            write.place = ServiceWrite.place(among: subject.addresses)
            return .write(write)
        default: return .other
        }
    }

    private func instance(_ id: String) -> String { "\(names[1].lowercased()), \(id)" }

    private func subject(of registration: AgentRequest) -> EurekaSubject? {
        EurekaSubject(registration.body.span, app: names[1].lowercased())
    }

    private static func path(_ names: [String]) -> String {
        let encoded = names.map { Percent.encoded($0.utf8) { !HostName.isNameByte($0) } }
        return "/eureka/" + encoded.joined(separator: "/")
    }

    private static func key(_ names: [String], _ request: AgentRequest) -> ListKey {
        ListKey(
            path(names), request.query.filter { $0.name != "regions" }, of: request,
            dialect: dialect,
            accept: EurekaSubject.contentType(for: request.headers["Accept"] ?? ""))
    }

    func acknowledgement(of request: AgentRequest) -> AgentResponse {
        AgentResponse(status: request.method == .post ? 204 : 200)
    }

    func heartbeat(for registration: AgentRequest) -> AgentRequest? {
        subject(of: registration).map {
            AgentRequest(.put, Self.path(names + [$0.id]), headers: registration.headers)
        }
    }

    func refresh(_ request: AgentRequest, after version: Int64, isOutdated: Bool) -> AgentRequest {
        names == ["apps"] && !isOutdated ? request.with(path: Self.allApps + "/delta") : request
    }
}
