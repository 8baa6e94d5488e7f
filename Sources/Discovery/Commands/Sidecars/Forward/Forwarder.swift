internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// Connects the `Agent` to the clients, the nodes, the clock and the state folder.
final class Forwarder: LoopDelegate {
    private struct Client {
        let ticket: Ticket
        let acceptsGzip: Bool
        var conventions: NativeConventions?
    }

    private unowned let loop: EventLoop
    private let credentials: CommandCredentials
    /// Whether only this machine reaches the listener. Then no client needs a name for it.
    private let isOnLoopback: Bool
    /// The names by which the user knows the cluster. Any node may show a certificate for them.
    private let names: [String]
    private let folder: StateFolder?
    private let memory: MemoryBudget
    private var agent: Agent
    private var bodies: SentBodies
    /// As of the last tick.
    private var present: CommandCredentials.Present
    private var clients: [Int: Client] = [:]
    private var ids: [Ticket: Int] = [:]
    private var calls: [Int: PendingCall] = [:]
    private var nextSave = Instant.longAgo

    private static let tickNanoseconds: UInt64 = 100_000_000
    /// Changed lists are saved each second, but large ones that keep changing spare the disk.
    private static let (savedBytesPerSecond, savePauseSecondsMax) = (256 << 10, 5)

    private static let hopsMax = 3
    private static let statementName = "\(NodeStatement.header)"
    private static let wrongMethod = ReplyHead(
        status: 405, reason: "Method Not Allowed", contentType: "text/plain",
        headers: [(name: "Allow", value: "GET, HEAD, POST, PUT, DELETE")])
    private static let unavailable = ReplyHead(status: 503, reason: "", contentType: "text/plain")

    init(
        _ loop: EventLoop, at place: ServerAddress, to nodes: [ServerAddress],
        _ credentials: CommandCredentials, folder: StateFolder?, memory: MemoryBudget
    ) {
        (self.loop, self.credentials, present) = (loop, credentials, credentials.present)
        (isOnLoopback, self.folder, self.memory) = (place.isLoopback, folder, memory)
        names = nodes.filter { $0.isSecure && $0.isName }.map(\.host)
        var learnt = LearntNodes(given: nodes, zone: Environment["ZONE"])
        learnt.own = place
        (agent, bodies) = (Agent(nodes: learnt), SentBodies(memory: memory))
        agent.nodes.clocks.own = (Clocks.now.wall.milliseconds, Clocks.now.monotonic)
        folder?.load(into: &agent, token: StateFile.mark(of: present.token), at: Clocks.now)
    }

    private var now: Instant { Instant(Int64(clamping: loop.monotonicNanoseconds)) }

    // MARK: Inputs

    func received(_ request: borrowing Request) {
        if isOnLoopback, WebPages.hasForeignHost(request) {
            return WebPages.refuseHost(of: request, on: loop)
        }
        if request.method == .other {
            return loop.reply(request.ticket, Self.wrongMethod, SharedBody("Method Not Allowed"))
        }
        let forwarded = AgentRequest(
            request, hasToken: !present.token.isEmpty, namesClient: !isOnLoopback)
        if forwarded.hops > Self.hopsMax {
            let cause = "--server leads back to this program"
            return loop.reply(request.ticket, Self.unavailable, SharedBody(cause))
        }
        if forwarded.isWrite { request.markAsWrite() }
        var client = Client(ticket: request.ticket, acceptsGzip: request.acceptsGzip)
        if let route = forwarded.route {
            client.conventions = NativeConventions(of: request, to: route)
        }
        run { step in
            let id = agent.receive(forwarded, in: &step)
            (clients[id], ids[client.ticket]) = (client, id)
        }
    }

    func clientLeft(_ ticket: Ticket) {
        guard let id = ids.removeValue(forKey: ticket) else { return }
        clients[id] = nil
        run { agent.noteClientLeft(id, in: &$0) }
    }

    private func take(_ outcome: CallOutcome, of id: Int, at node: ServerAddress) {
        calls[id] = nil
        switch outcome {
        case .failure(let failure):
            run { agent.noteFailure(failure.explanation(at: node), of: id, in: &$0) }
        case .success(let reply):
            run { agent.receive(AgentResponse(reply, in: memory), to: id, in: &$0) }
        }
    }

    /// Goes on by itself after the first call.
    func tick() {
        let old = exchange(&present, with: credentials.present)
        if old.token != present.token { agent.lists.noteNewToken(at: now) }
        run { agent.tick(in: &$0) }
        bodies.sweep()
        if now >= nextSave, folder?.isSaving != true { saveLists() }
        loop.at(Clocks.monotonic + Self.tickNanoseconds) { [weak self] in self?.tick() }
    }

    func prepareToEnd() {
        for due in agent.writes.all where due.duty == .kept {
            let fate = due.isSaved ? "waits for the next start" : "is dropped"
            CommandOutput.note("\(due.write.title) \(fate), because this program stops")
        }
        saveLists()
    }

    // MARK: Actions

    private func saveLists() {
        let changes = agent.lists.takeChanges()
        let sizes = changes.map { $0.change == .content ? $0.list?.response.body.count ?? 0 : 0 }
        let seconds = min(
            1 + sizes.reduce(0, +) / Self.savedBytesPerSecond, Self.savePauseSecondsMax)
        nextSave = now + Int64(seconds) * TimeSpan.second
        folder?.save(changes, token: StateFile.mark(of: present.token), at: Clocks.now)
    }

    private func run(_ input: (inout AgentStep) -> Void) {
        var step = AgentStep(now: now) { [folder] due in
            guard let folder else { return "there is no state folder" }
            return folder.save(due)
        }
        input(&step)
        lazy var ownAddresses = Machine.current().addresses
        for action in step.actions {
            switch action {
            case .call(let id, let request, let attempt): call(id, request, attempt)
            case .cancel(let id): calls.removeValue(forKey: id)?.cancel()
            case .respond(let id, let response): respond(id, response)
            case .probePort(let due):
                guard let place = due.write.port(of: due.request.client, own: ownAddresses) else {
                    continue
                }
                loop.probe(place.host, port: place.port, timeoutMilliseconds: 500) {
                    [self] result in
                    run { agent.notePort(of: due, isOpen: result == .open, in: &$0) }
                }
            case .touch(let id): folder?.touch(write: id)
            case .erase(let id): folder?.erase(write: id)
            case .log(let line): CommandOutput.note(line)
            }
        }
    }

    private func respond(_ id: Int, _ response: AgentResponse) {
        guard let client = clients.removeValue(forKey: id) else { return }
        ids[client.ticket] = nil
        let unpacks = response.isPacked && !client.acceptsGzip
        guard var body = bodies.shared(response.body, unpacks: unpacks) else {
            let cause = "the node's gzip is broken, or too large for the memory that is left"
            return loop.reply(client.ticket, Self.unavailable, SharedBody(cause))
        }
        var head = ReplyHead(
            status: response.status, reason: response.status == 200 ? "OK" : "", contentType: "",
            headers: response.headers.fields)
        if let conventions = client.conventions, let code = response.code?.rawValue {
            head = conventions.adapt(head, code: code)
            body = conventions.explain(body.bytes, code: code).map { SharedBody($0) } ?? body
        }
        let isPacked = response.isPacked && !unpacks && head.status != 304
        loop.reply(client.ticket, isPacked ? ReplyHead(gzipped: head) : head, body)
    }

    private func call(_ id: Int, _ request: AgentRequest, _ attempt: AgentStep.Attempt) {
        let node = attempt.node
        let isGiven = agent.nodes.learnt.given.contains(node)
        var call = OutgoingCall(
            request.method, node.path + request.target,
            at: CallAddress(node, present.authorities, aliases: isGiven ? [] : names),
            timeoutMilliseconds: Int(attempt.timeout / TimeSpan.millisecond),
            replyBytesMax: AgentResponse.bytesMax)
        call.headers = request.headers.fields + [(Self.statementName, String(request.hops + 1))]
        if attempt.sendsToken, !present.token.isEmpty {
            call.headers.append(("Discovery-Token", present.token))
        }
        call.body = request.body
        call.stallMilliseconds = attempt.stall.map { Int($0 / TimeSpan.millisecond) }
        calls[id] = loop.call(call) { [self] in take($0, of: id, at: node) }
    }

    func hostHungUp(_ address: CallAddress) {}
    func turnEnded(_ loop: EventLoop) {}
}
