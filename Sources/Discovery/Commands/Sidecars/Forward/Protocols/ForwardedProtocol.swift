internal import DiscoveryCore
internal import DiscoveryHTTP

/// What the agent knows of one API. A value belongs to one request, and has its parsed path.
protocol ForwardedProtocol: Sendable {
    func kind(of request: AgentRequest) -> RequestKind

    /// How long a node may hold the request; nil if it has to respond at once.
    func hold(of request: AgentRequest) -> TimeSpan?
    /// The same request, which a node holds for `milliseconds` at most.
    func shortened(_ request: AgentRequest, to milliseconds: Int64) -> AgentRequest

    /// For a heartbeat or a write.
    func acknowledgement(of request: AgentRequest) -> AgentResponse
    /// A registration that also stands for the deregistration before it.
    func replacingDeregistration(_ registration: AgentRequest) -> AgentRequest
    /// The heartbeat of a registration with a lease.
    func heartbeat(for registration: AgentRequest) -> AgentRequest?

    /// Makes the request of a `ListKey` read its list again. With the old `version`, a node that
    /// has started empty refuses. Unless the list `isOutdated`, the request may only ask whether it
    /// has changed.
    func refresh(_ request: AgentRequest, after version: Int64, isOutdated: Bool) -> AgentRequest
    /// Adds the protocol's own sign of a remembered list's age.
    func show(_ age: TimeSpan, in response: inout AgentResponse)
}

extension ForwardedProtocol {
    func hold(of request: AgentRequest) -> TimeSpan? { nil }
    func shortened(_ request: AgentRequest, to milliseconds: Int64) -> AgentRequest { request }
    func acknowledgement(of request: AgentRequest) -> AgentResponse { AgentResponse() }
    func heartbeat(for registration: AgentRequest) -> AgentRequest? { nil }
    func show(_ age: TimeSpan, in response: inout AgentResponse) {}
    func replacingDeregistration(_ registration: AgentRequest) -> AgentRequest { registration }

    func refresh(_ request: AgentRequest, after version: Int64, isOutdated: Bool) -> AgentRequest {
        request
    }
}

/// What the agent can do for a request that no node takes.
enum RequestKind {
    /// A read whose response is remembered as a whole.
    case list(ListRead)
    /// A native long poll, whose lists are remembered one by one.
    case poll(Poll)
    /// Eureka's changes. They only tell whether the list of all apps is up to date.
    case delta(of: ListKey)
    /// Renews the lease of this instance.
    case heartbeat(of: String)
    case write(ServiceWrite)
    /// Nothing, but these instances no longer are as their registrations say.
    case update(of: [String])
    /// Nothing.
    case other

    /// The lists that the request asks for.
    var keys: [ListKey] {
        switch self {
        case .list(let read): [read.key]
        case .delta(let key): [key]
        case .poll(let poll): poll.apps.compactMap(\.key)
        case .heartbeat, .write, .update, .other: []
        }
    }
}

struct ListRead {
    let key: ListKey
    /// The version of the client's list; 0 if it has none.
    var known: Int64 = 0
    /// The client takes no remembered list of this age.
    var ageLimit = TimeSpan.max
}

/// Envoy's REST API, and whatever else a node serves.
struct OtherForwarding: ForwardedProtocol {
    static let envoyPath = "/v3/discovery:endpoints"

    func kind(of request: AgentRequest) -> RequestKind { .other }

    func hold(of request: AgentRequest) -> TimeSpan? {
        guard request.path == Self.envoyPath else { return nil }
        // A node responds after three quarters of Envoy's time.
        let given = request.headers["x-envoy-expected-rq-timeout-ms"].flatMap { Int64($0) }
        return AgentRequest.hold(milliseconds: (given ?? 1_000) / 4 * 3)
    }
}
