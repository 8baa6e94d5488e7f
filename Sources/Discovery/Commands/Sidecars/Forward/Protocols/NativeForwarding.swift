internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire
internal import Synchronization

/// The API of bilibili/discovery. The nodes' own reader parses its requests, so their limits hold
/// here too. A request beyond them is only passed on.
struct NativeForwarding: ForwardedProtocol {
    static let holdHeader: StaticString = "x1-bmspy-timeout"
    /// The Go SDK gets schedules in another shape.
    static let dialect = "blademaster"

    let route: Route?

    private static let routes = Dictionary(Route.allCases.map { ($0.path, $0) }) { $1 }
    /// Only its buffers outlast a request. A new reader would cost more than the reading.
    private static let reader = Mutex(RequestReader())
    private static let usualLease = NodeSettings().lease

    init(path: String) { route = Self.routes[path] }

    func kind(of request: AgentRequest) -> RequestKind {
        guard let route, request.method == (route.isPost ? .post : .get) else { return .other }
        switch route {
        case .fetch, .fetchs, .balance, .nodes: return .list(ListRead(key: Self.key(of: request)))
        case .poll, .polls, .renew, .register, .cancel, .set, .edit: break
        default: return .other
        }
        var batch = Batch()
        let type = request.headers["Content-Type"] ?? ""
        do throws(Rejection) {
            let (operation, _) = try Self.reader.withLock { reader throws(Rejection) in
                try reader.read(
                    route: route, query: request.encodedQuery.utf8.span, body: request.body.span,
                    contentType: type.utf8.span, holdHeader: nil, into: &batch)
            }
            return Self.kind(of: operation, in: batch, request)
        } catch {
            return .other
        }
    }

    private static func kind(of operation: Operation, in batch: Batch, _ request: AgentRequest)
        -> RequestKind
    {
        switch operation {
        case .query(let query): return Poll(query, in: batch, request).map { .poll($0) } ?? .other
        case .renew(let renewal): return .heartbeat(of: name(Array(batch.bytes[renewal.key.range])))
        case .set(let setting): return .update(of: setting.changes.map { name($0.key.packed) })
        case .cancel(let cancel):
            let instance = name(Array(batch.bytes[cancel.key.range]))
            return .write(ServiceWrite(.deregistration, of: instance, lease: usualLease))
        case .register(let registration):
            let declared = Declarations(registration.content)
            var write = ServiceWrite(
                .registration, of: name(registration.key.packed),
                lease: declared.leaseLength ?? usualLease)
            write.addresses = registration.content.unpacked.addrs
            write.mayBeKept = declared.lifetime != .permanent
            return .write(write)
        default: return .other
        }
    }

    private static func name(_ packed: [UInt8]) -> String {
        let key = InstanceKey(packed: packed)
        let parts = [key.env, key.appid, key.zone, key.hostname].map { packed[$0.range] }
        return String(decoding: Array(parts.joined(separator: ", ".utf8)), as: UTF8.self)
    }

    /// Apps are a set, however they are written.
    private static func key(of request: AgentRequest) -> ListKey {
        let query = request.query.filter { !$0.value.isEmpty && $0.name != "hostname" }
        guard request.route == .fetchs else { return ListKey(request.path, query, of: request) }
        let apps = query.filter { $0.name == "appid" }.flatMap { $0.value.split(separator: ",") }
        let joined = ("appid", Set(apps).sorted().joined(separator: ","))
        return ListKey(request.path, query.filter { $0.name != "appid" } + [joined], of: request)
    }

    func hold(of request: AgentRequest) -> TimeSpan? {
        guard route == .poll || route == .polls || route == .events else { return nil }
        return AgentRequest.hold(
            milliseconds: request.headers[Self.holdHeader].flatMap { Int64($0) })
    }

    func shortened(_ request: AgentRequest, to milliseconds: Int64) -> AgentRequest {
        var request = request
        request.headers[Self.holdHeader] = "\(milliseconds)"
        return request
    }

    func acknowledgement(of request: AgentRequest) -> AgentResponse { .native(0) }

    /// A node skips the parameters that a heartbeat does not need.
    func heartbeat(for registration: AgentRequest) -> AgentRequest? {
        registration.with(path: Route.renew.path)
    }

    /// `polls` would say nothing about an app that the node does not have. But only `polls` gives a
    /// list in the `dialect`.
    func refresh(_ request: AgentRequest, after version: Int64, isOutdated: Bool) -> AgentRequest {
        guard route == .polls else { return request }
        let needsPolls =
            isOutdated && request.headers["User-Agent"]?.hasPrefix(Self.dialect) == true
        let poll = request.with(path: (needsPolls ? Route.polls : .poll).path)
        return shortened(poll.setting("latest_timestamp", to: "\(version)"), to: 1)
    }
}

extension AgentResponse {
    /// `data`: the parts of a JSON value.
    static func native(_ code: Int, _ message: String? = nil, data: [SharedBody] = []) -> Self {
        let message = JSONTree.text(message ?? "\(code)").json
        let start = #"{"code":\#(code),"message":\#(message),"ttl":1"#
        let parts = [SharedBody(start + (data.isEmpty ? "" : #","data":"#))] + data
        var response = AgentResponse(
            headers: ["Content-Type": json, "Kratos-Status-Code": "\(code)"],
            body: SharedBody(joining: parts + [SharedBody("}")]))
        response.code = code
        return response
    }

    /// The code of the envelope; nil if there is none. Nodes leave the header out only for -400.
    var nativeCode: Int? {
        guard status == 200 else { return nil }
        if let code = headers["Kratos-Status-Code"] { return Int(code) }
        return JSONOutline(plainBytes, depth: 1)["code"]?.tree.integerIfAny.map { Int($0) }
    }
}
