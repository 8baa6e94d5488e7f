internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryShared
internal import DiscoveryWire

/// The nodes that a command calls, and how.
struct Upstream: Sendable {
    let nodes: [Endpoint]
    let credentials: Credentials
}

/// Passes the requests of one loop on to the nodes of a registry, and their replies back.
///
/// Clients look for the nodes in `infra.discovery`, and would go to them directly, without TLS and
/// without the token. So every node there gets the address at which the client has reached this
/// program.
final class Forwarder: LoopDelegate {
    private struct Forwarded {
        let ticket: Ticket
        let call: OutgoingCall
        var pending: PendingCall?
        let kind: ForwardedKind
        /// See `KeptWrites`.
        let mayBeKept: Bool
        /// When the present node was asked.
        var began = Clocks.monotonic
        /// How the client calls this program.
        let host: String
        /// The node that is asked.
        var node: Endpoint
        var attempts = 0
    }

    private unowned let loop: EventLoop
    private let upstream: Upstream
    /// Whether only this machine reaches the listener. Then no client needs a name for it.
    private let isOnLoopback: Bool
    private var failover: Failover<Endpoint>
    /// The requests under way.
    private var forwarded: [Ticket: Forwarded] = [:]
    /// Its first write is under way, or waits for the next attempt.
    private var kept = KeptWrites()

    private static let retryNanoseconds: UInt64 = 500_000_000
    private static let accepted = ReplyHead(status: 200, reason: "OK", contentType: "")
    private static let replyBytesMax = 1 << 28
    private static let envoyTimeout: StaticString = "x-envoy-expected-rq-timeout-ms"

    private static let wrongMethod = ReplyHead(
        status: 405, reason: "Method Not Allowed", contentType: "text/plain",
        headers: [(name: "Allow", value: "GET, HEAD, POST, PUT, DELETE")])

    init(_ loop: EventLoop, to upstream: Upstream, isOnLoopback: Bool) {
        self.isOnLoopback = isOnLoopback
        self.loop = loop
        self.upstream = upstream
        failover = Failover(upstream.nodes)
    }

    func received(_ request: borrowing Request) {
        if isOnLoopback, WebPages.hasForeignHost(request) {
            return WebPages.refuseHost(of: request, on: loop)
        }
        if request.method == .other {
            let body = SharedBody(Array("Method Not Allowed".utf8))
            return loop.reply(request.ticket, Self.wrongMethod, body)
        }
        let path = request.withTarget { path, _ in
            String(decoding: PathText.cleaned(path), as: UTF8.self)
        }
        var (target, query) = request.withTarget { path, query in
            (Self.text(path), Self.text(query).split(separator: "&"))
        }
        let token = upstream.credentials.present.token
        // In Consul's API a token in the query would win over this program's.
        if !token.isEmpty, path.hasPrefix("/v1/") {
            query.removeAll { $0.hasPrefix("token=") }
        }
        if !query.isEmpty { target += "?" + query.joined(separator: "&") }
        let kind = ForwardedKind(
            request.method, path: path, query: query,
            envoyTimeout: request.withHeader(Self.envoyTimeout) { Self.text($0) })
        var call = OutgoingCall(
            // The loop leaves out the body of a response to HEAD.
            request.method == .head ? .get : request.method, target, at: presentAddress,
            timeoutMilliseconds: kind.timeout, replyBytesMax: Self.replyBytesMax)
        call.body = request.withBody { $0.copied }
        call.headers = ForwardedHeaders.ofRequest(
            request.allHeaders, hasToken: !token.isEmpty)
        // A client on loopback is this machine, whose address the node sees anyway.
        if IPAddress(request.remoteAddress)?.isLoopback == false {
            call.headers.append((name: "X-Forwarded-For", value: request.remoteAddress))
        }
        // Lists travel compressed, and the client gets them plain. But the node tells Eureka's
        // clients apart by this header, and gives them different deltas.
        if request.acceptsGzip || path.split(separator: "/").suffix(2) != ["apps", "delta"] {
            call.headers.append((name: "Accept-Encoding", value: "gzip"))
        }
        let forwarded = Forwarded(
            ticket: request.ticket, call: call, kind: kind,
            mayBeKept: KeptWrites.covers(request.method, path: path),
            host: request.withHeader("Host") { Self.text($0) }, node: failover.order[0])
        // A write must not overtake the writes that are kept.
        guard forwarded.mayBeKept, kept.first != nil else { return send(forwarded) }
        refuseOrKeep(forwarded, "earlier writes still wait for a node")
    }

    private func send(_ request: Forwarded) {
        var request = request
        request.node = failover.order[0]
        request.attempts += 1
        request.began = Clocks.monotonic
        request.pending = loop.call(addressed(request.call)) {
            [self, ticket = request.ticket] outcome in
            guard let request = forwarded.removeValue(forKey: ticket) else { return }
            switch outcome {
            case .success(let reply): answered(request, reply)
            case .failure(let failure): failed(request, failure)
            }
        }
        forwarded[request.ticket] = request
    }

    /// The call for the present node, with the present token.
    private func addressed(_ call: OutgoingCall) -> OutgoingCall {
        var call = call
        (call.address, call.target) = (presentAddress, failover.order[0].path + call.target)
        let token = upstream.credentials.present.token
        if !token.isEmpty { call.headers.append((name: "Discovery-Token", value: token)) }
        return call
    }

    private var presentAddress: CallAddress {
        CallAddress(failover.order[0], upstream.credentials.present.authorities)
    }

    private func answered(_ request: Forwarded, _ reply: CallReply) {
        func header(_ name: StaticString) -> String {
            reply.header(name).map { Self.text($0.utf8.span) } ?? ""
        }
        guard let body = reply.decodedBody(bytesMax: Self.replyBytesMax) else {
            return failed(request, .malformed(reason: "its gzip is broken or too large"))
        }
        let (type, code) = (header("Content-Type"), header("Kratos-Status-Code"))
        if request.kind.blamesNode(status: reply.status)
            || !Failover<Endpoint>.isFinal(code: Int(code) ?? 0)
        {
            failover.moveOn(from: request.node)
        }
        if request.kind.isRepeated(afterStatus: reply.status),
            request.attempts < upstream.nodes.count
        {
            return send(request)
        }
        if reply.status == 503, KeptWrites.isRegistration(request.call), keep(request) { return }
        let status = reply.status > 599 ? 502 : reply.status
        let head = ReplyHead(
            status: status, reason: status == 200 ? "OK" : "", contentType: type,
            headers: ForwardedHeaders.ofReply(reply.allHeaders))
        loop.reply(
            request.ticket, head,
            SharedBody(Self.replacingNodes(in: body, of: request)))
    }

    /// Another node is asked. The client is refused when all have failed.
    private func failed(_ request: Forwarded, _ failure: CallFailure) {
        failover.moveOn(from: request.node)
        if request.attempts < upstream.nodes.count, failure != .stopped { return send(request) }
        refuseOrKeep(request, "no node of the registry answers: \(failure)")
    }

    private func refuseOrKeep(_ request: Forwarded, _ text: String) {
        if keep(request) { return }
        let answer = JSONTree.object([
            JSONTree.Member(name: "code", value: .integer(-503)),
            JSONTree.Member(name: "message", value: .text(text)),
        ])
        let byCode = request.kind.isNative
        let head = ReplyHead(
            status: byCode ? 200 : 503, reason: byCode ? "OK" : "Service Unavailable",
            contentType: "application/json; charset=utf-8")
        loop.reply(request.ticket, head, SharedBody(Array(answer.json.utf8)))
    }

    func clientLeft(_ ticket: Ticket) {
        guard let request = forwarded.removeValue(forKey: ticket) else { return }
        request.pending?.cancel()
        let waited = Int((Clocks.monotonic - request.began) / 1_000_000)
        if waited >= request.kind.patience { failover.moveOn(from: request.node) }
    }

    // MARK: Writes that are kept

    /// Returns whether the client has been told that its write is accepted.
    private func keep(_ request: Forwarded) -> Bool {
        let isFirst = kept.first == nil
        guard request.mayBeKept, kept.append(request.call) else { return false }
        loop.reply(request.ticket, Self.accepted, SharedBody([]))
        if isFirst {
            StandardStream.error.write(
                line: "no node takes Consul's registrations; they are kept until one does")
            deliverKeptLater()
        }
        return true
    }

    private func deliverKeptLater(refusals: Int = 0) {
        loop.at(loop.monotonicNanoseconds + Self.retryNanoseconds) { [weak self] in
            self?.deliverKept(refusals: refusals)
        }
    }

    /// `refusals`: how many nodes have just refused the first write with 503.
    private func deliverKept(refusals: Int = 0) {
        guard let call = kept.first else {
            return StandardStream.error.write(line: "all kept registrations are delivered")
        }
        let node = failover.order[0]
        _ = loop.call(addressed(call)) { [self] outcome in
            guard case .success(let reply) = outcome, ![429, 502, 504].contains(reply.status),
                reply.status != 503 || !KeptWrites.isRegistration(call)
            else {
                failover.moveOn(from: node)
                return deliverKeptLater(refusals: refusals)
            }
            if reply.status == 503, refusals + 1 < upstream.nodes.count {
                failover.moveOn(from: node)
                return deliverKept(refusals: refusals + 1)
            }
            if reply.status != 200 {
                let body = reply.decodedBody(bytesMax: Self.replyBytesMax)?.prefix(400) ?? []
                let cause = String(decoding: body, as: UTF8.self)
                let line = "a kept write is refused with \(reply.status): \(cause)"
                CommandOutput.note(line)
            }
            kept.removeFirst()
            deliverKept()
        }
    }

    // MARK: The nodes in answers

    private static let nodesApp = "infra.discovery"

    private static func replacingNodes(in body: [UInt8], of request: Forwarded) -> [UInt8] {
        switch request.kind {
        case .native(.nodes): break
        // No client looks for nodes there. Reading the whole registry would keep all others
        // waiting.
        case .native(.fetchAll), .foreignRead, .foreignWrite: return body
        case .native: if !body.span.contains(nodesApp) { return body }
        }
        do throws(Rejection) {
            let tree = try JSONTree.read(body.span, "the answer")
            let isList = request.kind == .native(.nodes)
            return Array(replace(in: tree, by: request.host, isList: isList).json.utf8)
        } catch {
            return body
        }
    }

    /// `isList`: the answer is the one to `/discovery/nodes`.
    private static func replace(in tree: JSONTree, by host: String, isList: Bool) -> JSONTree {
        switch tree {
        case .list(let items):
            return .list(items.map { replace(in: $0, by: host, isList: isList) })
        case .object(let members):
            let isNode = tree["appid"].text == nodesApp
            return .object(
                members.map { member in
                    let value: JSONTree =
                        switch member.name {
                        case "addr" where isList: .text(host)
                        // A node gives no addresses to Go clients that have a token. So they keep
                        // the address that they have, with the token in it.
                        case "addrs" where isNode && !member.value.items.isEmpty:
                            .list([.text("http://\(host)")])
                        default: replace(in: member.value, by: host, isList: isList)
                        }
                    return JSONTree.Member(name: member.name, value: value)
                })
        default: return tree
        }
    }

    /// Without the control bytes that a header of a call must not have.
    private static func text(_ bytes: Span<UInt8>?) -> String {
        guard let bytes else { return "" }
        return String(decoding: bytes.copied.filter { $0 >= 0x20 && $0 != 0x7F }, as: UTF8.self)
    }

    func hostHungUp(_ address: CallAddress) {}
    func turnEnded(_ loop: EventLoop) {}
}

extension Span<UInt8> {
    fileprivate func contains(_ word: String) -> Bool {
        let word = Array(word.utf8)
        guard let first = word.first, count >= word.count else { return false }
        for start in 0...count - word.count where self[start] == first {
            if (0..<word.count).allSatisfy({ self[start + $0] == word[$0] }) { return true }
        }
        return false
    }
}
