internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryShared
internal import DiscoveryWire

/// The nodes that a command calls, and how.
struct Upstream: Sendable {
    let nodes: [ServerAddress]
    let credentials: CommandCredentials
}

/// Connects the `Agent` to the clients, the nodes, the clock and the state folder.
final class Forwarder: LoopDelegate {
    private unowned let loop: EventLoop
    private let upstream: Upstream
    /// Whether only this machine reaches the listener. Then no client needs a name for it.
    private let isOnLoopback: Bool
    private let folder: StateFolder?
    private var agent: Agent
    private var tickets: [Int: Ticket] = [:]
    private var ids: [Ticket: Int] = [:]
    private var calls: [Int: PendingCall] = [:]
    private var nextSave = Instant.longAgo

    private static let tickNanoseconds: UInt64 = 100_000_000
    private static let saveInterval = 5 * TimeSpan.second
    private static let replyBytesMax = 1 << 28

    private static let wrongMethod = ReplyHead(
        status: 405, reason: "Method Not Allowed", contentType: "text/plain",
        headers: [(name: "Allow", value: "GET, HEAD, POST, PUT, DELETE")])

    init(_ loop: EventLoop, to upstream: Upstream, isOnLoopback: Bool, folder: StateFolder?) {
        (self.loop, self.upstream) = (loop, upstream)
        (self.isOnLoopback, self.folder) = (isOnLoopback, folder)
        agent = Agent(nodes: upstream.nodes.map { "\($0)" })
        folder?.load(into: &agent, at: Clocks.now)
    }

    // MARK: Inputs

    func received(_ request: borrowing Request) {
        if isOnLoopback, WebPages.hasForeignHost(request) {
            return WebPages.refuseHost(of: request, on: loop)
        }
        if request.method == .other {
            let body = SharedBody(Array("Method Not Allowed".utf8))
            return loop.reply(request.ticket, Self.wrongMethod, body)
        }
        let (forwarded, ticket) = (forwarded(request), request.ticket)
        if forwarded.isWrite { request.markAsWrite() }
        var step = newStep()
        let id = agent.receive(forwarded, in: &step)
        (tickets[id], ids[ticket]) = (ticket, id)
        carryOut(step)
    }

    private func forwarded(_ request: borrowing Request) -> AgentRequest {
        var (target, query) = request.withTarget { path, query in
            (Self.text(path), Self.text(query).split(separator: "&"))
        }
        let hasToken = !upstream.credentials.present.token.isEmpty
        // In Consul's API a token in the query would win over this program's.
        if hasToken,
            request.withTarget({ path, _ in PathText.cleaned(path) }).starts(with: "/v1/".utf8)
        {
            query.removeAll { $0.hasPrefix("token=") }
        }
        if !query.isEmpty { target += "?" + query.joined(separator: "&") }
        var forwarded = AgentRequest(
            // The loop leaves out the body of a response to HEAD.
            request.method == .head ? .get : request.method, target,
            headers: ForwardedHeaders.ofRequest(request.allHeaders, hasToken: hasToken),
            body: request.withBody { $0.copied })
        forwarded.host = request.withHeader("Host") { Self.text($0) }
        // A client on loopback is this machine, whose address the node sees anyway.
        if !isOnLoopback, IPAddress(request.remoteAddress)?.isLoopback == false {
            forwarded.headers.append((name: "X-Forwarded-For", value: request.remoteAddress))
        }
        // Lists travel compressed, and the client gets them plain. But the node tells Eureka's
        // clients apart by this header, and gives them different deltas.
        if request.acceptsGzip || forwarded.eurekaPath != ["apps", "delta"] {
            forwarded.headers.append((name: "Accept-Encoding", value: "gzip"))
        }
        return forwarded
    }

    func clientLeft(_ ticket: Ticket) {
        guard let id = ids.removeValue(forKey: ticket) else { return }
        tickets[id] = nil
        var step = newStep()
        agent.noteClientLeft(id, in: &step)
        carryOut(step)
    }

    private func take(_ outcome: CallOutcome, of id: Int) {
        calls[id] = nil
        var step = newStep()
        switch outcome {
        case .failure(let failure): agent.noteFailure(failure.description, of: id, in: &step)
        case .success(let reply):
            guard let body = reply.decodedBody(bytesMax: Self.replyBytesMax) else {
                return take(.failure(.malformed(reason: "its gzip is broken or too large")), of: id)
            }
            let response = AgentResponse(
                status: reply.status > 599 ? 502 : reply.status,
                contentType: reply.header("Content-Type").map { Self.text($0.utf8.span) } ?? "",
                headers: ForwardedHeaders.ofReply(reply.allHeaders), body: body)
            agent.receive(response, to: id, in: &step)
        }
        carryOut(step)
    }

    /// Goes on by itself after the first call.
    func tick() {
        var step = newStep()
        agent.tick(in: &step)
        carryOut(step)
        if step.now >= nextSave, folder?.isSaving != true {
            nextSave = step.now + Self.saveInterval
            saveLists()
        }
        loop.at(Clocks.monotonic + Self.tickNanoseconds) { [weak self] in self?.tick() }
    }

    func prepareToEnd() {
        for due in agent.writes.all where folder == nil || !due.isKept {
            CommandOutput.note("\(due.title) is dropped, because this program stops")
        }
        saveLists()
    }

    // MARK: Actions

    private func newStep() -> AgentStep {
        let now = Instant(Int64(clamping: loop.monotonicNanoseconds))
        return AgentStep(now: now) { [folder] in folder?.save($0) }
    }

    private func saveLists() {
        let changes = exchange(&agent.lists.changes, with: [:])
        folder?.save(changes.map { ($0, agent.lists[$0], $1) }, at: Clocks.now)
    }

    private func carryOut(_ step: AgentStep) {
        for action in step.actions {
            switch action {
            case .call(let id, let request, let node): call(id, request, at: upstream.nodes[node])
            case .cancel(let id): calls.removeValue(forKey: id)?.cancel()
            case .respond(let id, let response):
                guard let ticket = tickets.removeValue(forKey: id) else { continue }
                ids[ticket] = nil
                let head = ReplyHead(
                    status: response.status, reason: response.status == 200 ? "OK" : "",
                    contentType: response.contentType, headers: response.headers)
                loop.reply(ticket, head, SharedBody(response.body))
            case .erase(let id): folder?.erase(write: id)
            case .log(let line): CommandOutput.note(line)
            }
        }
    }

    private func call(_ id: Int, _ request: AgentRequest, at node: ServerAddress) {
        let present = upstream.credentials.present
        var call = OutgoingCall(
            request.method, node.path + request.target, at: CallAddress(node, present.authorities),
            timeoutMilliseconds: Int(request.timeout / TimeSpan.millisecond),
            replyBytesMax: Self.replyBytesMax)
        (call.headers, call.body) = (request.headers, request.body)
        if !present.token.isEmpty { call.headers.append(("Discovery-Token", present.token)) }
        calls[id] = loop.call(call) { [self] in take($0, of: id) }
    }

    /// Without the control bytes that a header of a call must not have.
    private static func text(_ bytes: Span<UInt8>?) -> String {
        guard let bytes else { return "" }
        return String(decoding: bytes.copied.filter { $0 >= 0x20 && $0 != 0x7F }, as: UTF8.self)
    }

    func hostHungUp(_ address: CallAddress) {}
    func turnEnded(_ loop: EventLoop) {}
}
