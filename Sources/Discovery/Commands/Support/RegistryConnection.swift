internal import DiscoveryHTTP
internal import DiscoveryServer
internal import DiscoveryWire
internal import Dispatch
internal import Synchronization

/// Sends the requests of a command to the nodes of a registry, one after the other until one
/// answers. The caller waits.
final class RegistryConnection: Sendable {
    /// The answer of a node.
    struct Answer {
        let node: Endpoint
        let code: Int
        let message: String
        let tree: JSONTree

        /// Whether another node may answer better: this one is protected, or over a limit.
        var isElsewhere: Bool { code == -500 || code == -503 }

        var data: JSONTree { tree["data"] }
    }

    let nodes: [Endpoint]
    /// Index of the node that answered last, which is asked first.
    private let present = Atomic(0)
    private let group: LoopGroup
    /// nil if no node is called over TLS.
    private let authorities: TrustedAuthorities?
    /// Enough for an answer about some three million instances.
    private static let replyBytesMax = 1 << 30

    /// `nodes`: the nodes that `get` and `post` ask. `page` needs none.
    init(_ nodes: [Endpoint]) throws(CommandFailure) {
        self.nodes = nodes
        authorities = try RegistryConnection.authorities(for: nodes)
        do throws(LoopError) {
            group = try LoopGroup.start(
                LoopGroup.makeHandles(count: 1), LoopConfiguration(listeners: [])
            ) { loop in CallingLoop(loop) }
        } catch {
            throw .broken("\(error)")
        }
    }

    /// Whose certificates are trusted; nil if no node is called over TLS.
    static func authorities(
        for nodes: [Endpoint]
    ) throws(CommandFailure) -> TrustedAuthorities? {
        if !nodes.contains(where: \.isSecure) { return nil }
        let authorities: TrustedAuthorities
        do throws(TLSProblem) {
            var own: (chain: String, key: String)?
            if let chain = Environment["DISCOVERY_CERT"] {
                own = (chain, Environment["DISCOVERY_KEY"] ?? chain)
            }
            authorities = try TrustedAuthorities(file: Environment["DISCOVERY_CA"], own: own)
        } catch {
            throw .broken("DISCOVERY_CA, DISCOVERY_CERT or DISCOVERY_KEY: \(error)")
        }
        if authorities.hasOwnExpired {
            throw .broken("DISCOVERY_CERT: the certificate has expired; renew it")
        }
        return authorities
    }

    deinit {
        group.stop()
        group.join()
    }

    /// Throws if no node answers, but never because of the code in an answer.
    func get(
        _ route: Route, _ fields: [(String, String)], seconds: Int = 10
    ) throws(CommandFailure) -> Answer {
        try ask(.get, route, seconds) { _ in fields }
    }

    /// Like `get`, with fields for each node, because timestamps are valid at one node only.
    /// `hold`: milliseconds after which the poll is to be answered at the latest.
    func poll(
        seconds: Int, hold: Int?, fields: (Endpoint) -> [(String, String)]
    ) throws(CommandFailure) -> Answer {
        try ask(.get, .polls, seconds, hold: hold, fields: fields)
    }

    func post(
        _ route: Route, _ fields: [(String, String)], seconds: Int = 10
    ) throws(CommandFailure) -> Answer {
        try ask(.post, route, seconds) { _ in fields }
    }

    private func ask(
        _ method: Method, _ route: Route, _ seconds: Int, hold: Int? = nil,
        fields: (Endpoint) -> [(String, String)]
    ) throws(CommandFailure) -> Answer {
        var failures: [String] = []
        var refusal: Answer?
        var refusedByHTTP: [CommandFailure] = []
        for place in nodes.indices {
            let index = (present.load(ordering: .relaxed) + place) % nodes.count
            let node = nodes[index]
            let form = FormText.join(fields(node))
            var call = OutgoingCall(
                id: 0, host: node.host, port: node.port, method: method, target: route.path,
                timeoutMilliseconds: seconds * 1000, replyBytesMax: RegistryConnection.replyBytesMax
            )
            if node.isSecure, let authorities {
                call.security = CallSecurity(authorities, port: node.port)
            }
            switch method {
            case .post:
                call.headers = [("Content-Type", "application/x-www-form-urlencoded")]
                call.body = Array(form.utf8)
            default: if !form.isEmpty { call.target += "?\(form)" }
            }
            if let token = Environment["DISCOVERY_TOKEN"] {
                call.headers.append(("Discovery-Token", token))
            }
            if let hold { call.headers.append(("x1-bmspy-timeout", "\(hold)")) }
            do throws(CommandFailure) {
                let answer = try read(carryOut(call), of: node)
                if !answer.isElsewhere {
                    present.store(index, ordering: .relaxed)
                    return answer
                }
                refusal = answer
            } catch {
                // The refusal may come from a proxy without a node behind it, so the next node is
                // asked.
                if case .refused = error { refusedByHTTP.append(error) }
                failures.append("\(node): \(error)")
            }
        }
        if let refusal { return refusal }
        if let first = refusedByHTTP.first, refusedByHTTP.count == nodes.count { throw first }
        throw .unreachable(failures.joined(separator: "\n"))
    }

    /// A page of text at the admin address of a node.
    func page(
        _ path: String, at address: Endpoint, method: Method = .get
    ) throws(CommandFailure) -> String {
        let call = OutgoingCall(
            id: 0, host: address.host, port: address.port, method: method, target: path,
            timeoutMilliseconds: 3_000, replyBytesMax: 1 << 26)
        switch carryOut(call) {
        case .failure(let failure): throw .unreachable("\(address): \(failure)")
        case .success(let reply) where reply.status == 200:
            return String(decoding: reply.body, as: UTF8.self)
        case .success(let reply) where reply.status == 422:
            throw .broken(String(decoding: reply.body, as: UTF8.self))
        case .success(let reply):
            throw .unreachable(
                "\(address): answered with HTTP status \(reply.status); "
                    + "give the admin address of a node")
        }
    }

    private func carryOut(_ call: OutgoingCall) -> Result<PendingCall.Reply, CallFailure> {
        let pending = PendingCall(call)
        group.handles[0].post(message: pending)
        return pending.wait()
    }

    private func read(
        _ result: Result<PendingCall.Reply, CallFailure>, of node: Endpoint
    ) throws(CommandFailure) -> Answer {
        switch result {
        case .failure(let failure): throw .unreachable("\(failure)")
        case .success(let reply):
            guard reply.status == 200 else {
                // The request reached no registry, or one that refuses it.
                if (400..<500).contains(reply.status) {
                    let text = String(decoding: reply.body.prefix(200), as: UTF8.self)
                    throw .refused(code: reply.status, message: text)
                }
                throw .unreachable("answered with HTTP status \(reply.status)")
            }
            do throws(Rejection) {
                let tree = try JSONTree.read(reply.body.span, "the answer")
                guard case .integer(let code) = tree["code"], let code = Int(exactly: code) else {
                    throw Rejection("the answer is not from a registry; check the address")
                }
                return Answer(node: node, code: code, message: tree["message"].text, tree: tree)
            } catch {
                throw .unreachable(error.message)
            }
        }
    }
}

extension JSONTree {
    /// The instances of an app, as any node answers to fetch. One set up for brpc calls the map
    /// `zone_instances`.
    var instancesByZone: [JSONTree.Member] {
        self["instances"].members + self["zone_instances"].members
    }
}

/// A call on its way through the loop's thread.
private final class PendingCall: Sendable {
    struct Reply: Sendable {
        let status: Int
        let body: [UInt8]
    }

    let call: OutgoingCall
    private let result = Mutex<Result<Reply, CallFailure>?>(nil)
    private let done = DispatchSemaphore(value: 0)

    init(_ call: OutgoingCall) { self.call = call }

    func wait() -> Result<Reply, CallFailure> {
        done.wait()
        return result.withLock { $0 } ?? .failure(.stopped)
    }

    func end(_ result: Result<Reply, CallFailure>) {
        self.result.withLock { $0 = result }
        done.signal()
    }
}

/// The loop of a program that only calls: one call at a time.
private final class CallingLoop: LoopDelegate {
    private let loop: EventLoop
    private var pending: PendingCall?

    init(_ loop: EventLoop) { self.loop = loop }

    func receivedMessage(_ message: any Sendable) {
        guard let pending = message as? PendingCall else { return }
        self.pending = pending
        loop.call(pending.call)
    }

    func answered(_ reply: borrowing CallReply) {
        pending?.end(.success(PendingCall.Reply(status: reply.status, body: reply.body)))
    }

    func callFailed(_ id: UInt64, _ failure: CallFailure) { pending?.end(.failure(failure)) }

    // This program takes no requests.
    func received(_ request: borrowing Request) {}
    func clientLeft(_ ticket: Ticket) {}
    func willWriteReply(_ reply: borrowing AddressedReply) {}
    func hostHungUp(_ host: String, port: UInt16) {}
    func turnEnded(_ loop: EventLoop) {}
}
