internal import DiscoveryHTTP
internal import DiscoveryShared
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

        var data: JSONTree { tree["data"] }
    }

    let nodes: [Endpoint]
    private let credentials: Credentials
    private let isConsumer: Bool
    private let failover: Mutex<Failover<Endpoint>>
    private let avoided = Mutex<[Endpoint]>([])
    private let group: LoopGroup
    /// Enough for an answer about some three million instances.
    private static let replyBytesMax = 1 << 30
    /// The HTTP statuses that blame the size of a request, whatever the state of other nodes.
    private static let tooLarge = [413, 414, 431]

    /// `nodes`: the addresses that may be called. `isConsumer`: whether the nodes
    /// are to list this program among the consumers of the apps that it polls.
    init(_ nodes: [Endpoint], isConsumer: Bool = false) throws(CommandFailure) {
        (self.nodes, self.isConsumer, credentials) = (
            nodes, isConsumer, try Credentials(for: nodes)
        )
        failover = Mutex(Failover(nodes))
        do throws(LoopError) {
            group = try LoopGroup.start(
                LoopGroup.makeHandles(count: 1), LoopConfiguration(listeners: [])
            ) { _ in nil }
        } catch {
            throw .broken("\(error)")
        }
    }

    deinit {
        group.stop()
        group.join()
    }

    /// Asks this one of `nodes` first from now on.
    func prefer(_ node: Endpoint) {
        failover.withLock { $0.order = [node] + $0.order.filter { $0 != node } }
    }

    /// An avoided node is asked only if all nodes are avoided.
    func setAvoided(_ isAvoided: Bool, _ node: Endpoint) {
        avoided.withLock { $0 = $0.filter { $0 != node } + (isAvoided ? [node] : []) }
        if isAvoided { failover.withLock { $0.moveOn(from: node) } }
    }

    private var candidates: [Endpoint] {
        let (order, avoided) = (failover.withLock { $0.order }, avoided.withLock { $0 })
        let others = order.filter { !avoided.contains($0) }
        return others.isEmpty ? order : others
    }

    /// Throws if no node answers, but never because of the code in an answer.
    func get(
        _ route: Route, _ fields: [(String, String)], seconds: Int = 10, hold: Int? = nil
    ) throws(CommandFailure) -> Answer {
        try ask(.get, route.path, seconds, hold: hold) { _ in fields }
    }

    func get(path: String, _ fields: [(String, String)], seconds: Int) throws(CommandFailure)
        -> Answer
    {
        try ask(.get, path, seconds) { _ in fields }
    }

    /// Like `get`, with fields for each node, because timestamps are valid at one node only.
    /// `hold`: milliseconds after which the poll is to be answered at the latest.
    func poll(
        seconds: Int, hold: Int?, fields: (Endpoint) -> [(String, String)]
    ) throws(CommandFailure) -> Answer {
        try ask(.get, Route.polls.path, seconds, hold: hold, fields: fields)
    }

    func post(
        _ route: Route, _ fields: [(String, String)], seconds: Int = 10
    ) throws(CommandFailure) -> Answer {
        try ask(.post, route.path, seconds) { _ in fields }
    }

    private func ask(
        _ method: Method, _ path: String, _ seconds: Int, hold: Int? = nil,
        fields: (Endpoint) -> [(String, String)]
    ) throws(CommandFailure) -> Answer {
        var failures: [String] = []
        var refusal: Answer?
        var refusedByHTTP: [CommandFailure] = []
        let asked = candidates
        for node in asked {
            let (form, present) = (FormText.join(fields(node)), credentials.present)
            var call = OutgoingCall(
                method, node.path + path, at: CallAddress(node, present.authorities),
                timeoutMilliseconds: seconds * 1000, replyBytesMax: RegistryConnection.replyBytesMax
            )
            switch method {
            case .post:
                call.headers = [("Content-Type", "application/x-www-form-urlencoded")]
                call.body = Array(form.utf8)
            default: if !form.isEmpty { call.target += "?\(form)" }
            }
            if !present.token.isEmpty { call.headers.append(("Discovery-Token", present.token)) }
            if !isConsumer || path != Route.polls.path {
                call.headers.append(("User-Agent", CommandAgent.name))
            }
            if let hold { call.headers.append(("x1-bmspy-timeout", "\(hold)")) }
            do throws(CommandFailure) {
                let answer = try read(carryOut(call), of: node)
                if Failover<Endpoint>.isFinal(code: answer.code) { return answer }
                refusal = answer
            } catch {
                if case .refused(let status, _) = error, Self.tooLarge.contains(status) {
                    throw error
                }
                // Another refusal may come from a proxy without a node behind it, so the next node
                // is asked.
                if case .refused = error { refusedByHTTP.append(error) }
                failures.append("\(node): \(error)")
            }
            failover.withLock { $0.moveOn(from: node) }
        }
        if let refusal { return refusal }
        if let first = refusedByHTTP.first, refusedByHTTP.count == asked.count { throw first }
        throw .unreachable(failures.joined(separator: "\n"))
    }

    /// A page of text at the admin port of a node.
    func page(
        _ path: String, at address: Endpoint, method: Method = .get
    ) throws(CommandFailure) -> String {
        let body = try download(path, at: address, method: method, seconds: 3, bytesMax: 1 << 26)
        return String(decoding: body, as: UTF8.self)
    }

    /// The body of a response at the admin port of a node.
    func download(
        _ path: String, at address: Endpoint, method: Method = .get, seconds: Int, bytesMax: Int
    ) throws(CommandFailure) -> [UInt8] {
        let present = credentials.present
        var call = OutgoingCall(
            method, address.path + path, at: CallAddress(address, present.authorities),
            timeoutMilliseconds: seconds * 1000, replyBytesMax: bytesMax)
        if !present.token.isEmpty { call.headers = [("Discovery-Token", present.token)] }
        switch carryOut(call) {
        case .failure(let failure): throw .unreachable("\(address): \(failure)")
        case .success(let reply) where reply.status == 200: return reply.body
        case .success(let reply) where reply.status == 503:
            throw .unreachable(
                "\(address): \(String(decoding: reply.body.prefix(200), as: UTF8.self))")
        case .success(let reply) where reply.status == 401:
            throw .refused(code: 401, message: "\(address) needs an operator's DISCOVERY_TOKEN")
        case .success(let reply) where reply.status == 422:
            throw .broken(String(decoding: reply.body, as: UTF8.self))
        case .success(let reply):
            throw .unreachable(
                "\(address): answered with HTTP status \(reply.status); "
                    + "give the admin port of a node that serves \(path)")
        }
    }

    private func carryOut(_ call: OutgoingCall) -> CallOutcome {
        let outcome = Mutex(CallOutcome.failure(.stopped))
        let done = DispatchSemaphore(value: 0)
        group.handles[0].perform { loop in
            loop.call(call) { result in
                outcome.withLock { $0 = result }
                done.signal()
            }
        }
        done.wait()
        return outcome.withLock { $0 }
    }

    private func read(
        _ result: CallOutcome, of node: Endpoint
    ) throws(CommandFailure) -> Answer {
        switch result {
        case .failure(let failure): throw .unreachable("\(failure)")
        case .success(let reply):
            guard reply.status == 200 else {
                // The request reached no registry, or one that refuses it.
                if (400..<500).contains(reply.status) {
                    let text = String(decoding: reply.body.prefix(200), as: UTF8.self)
                    let hint = node.path.isEmpty ? "" : "; is \(node.path) before /discovery right?"
                    throw .refused(code: reply.status, message: text + hint)
                }
                throw .unreachable("answered with HTTP status \(reply.status)")
            }
            do throws(Rejection) {
                let body = reply.body
                let tree = try JSONTree.read(body.span, "the answer")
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

extension CallAddress {
    /// The authorities are used only if the endpoint asks for TLS.
    init(_ endpoint: Endpoint, _ authorities: TrustedAuthorities?) {
        self.init(
            host: endpoint.host, port: endpoint.port,
            authorities: endpoint.isSecure ? authorities : nil)
    }
}
