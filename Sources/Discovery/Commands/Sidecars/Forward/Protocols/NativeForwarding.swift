internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire
internal import Synchronization

/// The API of bilibili/discovery. The nodes' own reader parses its requests, so their limits hold
/// here too. A request beyond them is only passed on.
struct NativeForwarding: ForwardedProtocol {
    static let holdHeader: StaticString = "x1-bmspy-timeout"
    /// The Go SDK gets schedules in another shape.
    static let dialect = "blademaster"

    let route: Route?

    /// Only its buffers outlast a request. A new reader would cost more than the reading.
    private static let reader = Mutex(RequestReader())
    private static let usualLease = NodeSettings().lease

    init(path: String) { route = Route(path: path) }

    func kind(of request: AgentRequest) -> RequestKind {
        guard let route, request.method == (route.isPost ? .post : .get) else { return .other }
        switch route {
        case .fetch, .fetchs, .balance, .nodes:
            return .list(ListRead(key: Self.key(of: request), known: Self.known(by: request)))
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
            write.place = ServiceWrite.place(among: registration.content.unpacked.addrs)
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

    /// Apps are a set, however they are written. A client that waits gets an empty list where
    /// others get -404, so its lists are its own.
    private static func key(of request: AgentRequest) -> ListKey {
        var query = request.query.filter { !$0.value.isEmpty && $0.name != "hostname" }
        if request.route == .fetchs {
            let apps = query.filter { $0.name == "appid" }.flatMap {
                $0.value.split(separator: ",")
            }
            query.removeAll { $0.name == "appid" }
            query.append(("appid", Set(apps).sorted().joined(separator: ",")))
        }
        let prefer = request.headers["Prefer"] == nil ? nil : "wait=0"
        return ListKey(request.path, query, of: request, prefer: prefer)
    }

    private static func known(by request: AgentRequest) -> Int64 {
        request.headers["If-None-Match"].map { ListTag.latest(in: $0.utf8.span) } ?? 0
    }

    /// The agent reads and remembers responses with HTTP 200, so `Forwarder.respond` applies the
    /// client's conventions. Only a wait is passed on, and also as the time-out that a node of any
    /// release reads.
    static func pass(_ preferences: Preferences, to route: Route, in headers: inout Headers) {
        let waits = route.hasTag && preferences.waitSeconds != nil
        headers["Prefer"] = waits ? preferences.waitSeconds.map { "wait=\($0)" } : nil
        if !waits { headers["If-None-Match"] = nil }
        guard route.mayWait, let seconds = preferences.waitSeconds else { return }
        let own = headers[holdHeader].flatMap { Int($0) }.flatMap { $0 > 0 ? $0 : nil }
        headers[holdHeader] = "\(min(own ?? .max, seconds * 1_000 + 20))"
    }

    func hold(of request: AgentRequest) -> TimeSpan? {
        guard let route, route.mayWait, !route.hasTag || Self.known(by: request) > 0 else {
            return nil
        }
        return AgentRequest.hold(
            milliseconds: request.headers[Self.holdHeader].flatMap { Int64($0) })
    }

    func shortened(_ request: AgentRequest, to milliseconds: Int64) -> AgentRequest {
        var request = request
        request.headers[Self.holdHeader] = "\(milliseconds)"
        return request
    }

    func acknowledgement(of request: AgentRequest) -> AgentResponse { .native(.success) }

    /// A node skips the parameters that a heartbeat does not need.
    func heartbeat(for registration: AgentRequest) -> AgentRequest? {
        registration.with(path: Route.renew.path)
    }

    /// `polls` would say nothing about an app that the node does not have. But only `polls` gives a
    /// list in the `dialect`.
    func refresh(_ request: AgentRequest, after version: Int64, isOutdated: Bool) -> AgentRequest {
        if request.headers["Prefer"] != nil, version > 0 {
            var conditional = request
            conditional.headers["If-None-Match"] = ListTag.text(of: version)
            return conditional
        }
        guard route == .polls else { return request }
        let needsPolls =
            isOutdated && request.headers["User-Agent"]?.hasPrefix(Self.dialect) == true
        let poll = request.with(path: (needsPolls ? Route.polls : .poll).path)
        return shortened(poll.setting("latest_timestamp", to: "\(version)"), to: 1)
    }
}

extension AgentResponse {
    /// `data`: the parts of a JSON value.
    static func native(_ code: ResultCode, _ message: String? = nil, data: [SharedBody] = [])
        -> Self
    {
        let message = JSONTree.text(message ?? "\(code)").json
        let start = #"{"code":\#(code),"message":\#(message),"ttl":1"#
        let parts = [SharedBody(start + (data.isEmpty ? "" : #","data":"#))] + data
        var response = AgentResponse(
            headers: Headers([
                ("Content-Type", json), ("Kratos-Status-Code", "\(code)"),
                NativeConventions.cacheControl, NativeConventions.vary,
            ]),
            body: SharedBody(joining: parts + [SharedBody("}")]))
        response.code = code
        return response
    }

    /// Takes back what `NativeConventions` has done at a node for a client that waits.
    mutating func restoreNativeForm() {
        guard let statement, status != 200 else { return }
        if status == 304 {
            self = .native(.unchanged)
            self.statement = statement
        } else if headers["Content-Type"] == Self.json {
            status = 200
        }
    }

    /// The code of the envelope; nil if there is none. Nodes leave the header out only for -400.
    var nativeCode: ResultCode? {
        guard status == 200 else { return nil }
        if let code = headers["Kratos-Status-Code"] { return Int(code).map(ResultCode.init) }
        return JSONOutline(plainBytes, depth: 1)["code"]?.tree.integerIfAny.map {
            ResultCode(Int($0))
        }
    }
}
