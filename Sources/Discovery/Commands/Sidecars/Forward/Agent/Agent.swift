internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire

/// The decisions of `discovery forward`. Like Core, it has no clock, socket or file.
///
/// A request goes to one node after the other. Only if none takes it does the agent respond itself:
/// with a remembered list, or by keeping the write. One ID names a request and its call to a node.
struct Agent {
    struct Call {
        enum Purpose {
            case client(RequestKind)
            case write, probe
            case refresh(ListKey)
        }

        let request: AgentRequest
        let purpose: Purpose
        let began: Instant
        let hold: TimeSpan?
        var node = 0
        var tried: [Int] = []
        /// The last response of a node that was unable.
        var refusal: AgentResponse?
        /// While the call is under way, it is overdue then. Otherwise it is sent again then.
        var dueAt = Instant.max

        init(_ request: AgentRequest, _ purpose: Purpose, at now: Instant) {
            (self.request, self.purpose, began, hold) = (request, purpose, now, request.hold)
        }
    }

    static let patience = TimeSpan.second
    /// How late a node may respond to a request that it has held.
    private static let holdGrace = 250 * TimeSpan.millisecond

    var nodes: Reachability
    var lists = RememberedLists()
    var writes = DueWrites()
    /// The calls under way.
    var calls: [Int: Call] = [:]
    /// The polls that no node has taken, and for which no list has news.
    var held: [Int: Call] = [:]
    var lastID = 0
    private var nextSweep = Instant.longAgo

    init(nodes: [String]) { self.nodes = Reachability(nodes) }

    mutating func newID() -> Int {
        lastID += 1
        return lastID
    }

    // MARK: Inputs

    /// Returns the ID of the request.
    mutating func receive(_ request: AgentRequest, in step: inout AgentStep) -> Int {
        let (id, kind) = (newID(), RequestKind(request))
        if case .write(let write) = kind {
            writes[id] = DueWrite(id: id, request: request, write: write, arrived: step.now)
            deliverWrites(in: &step)
        } else if case .heartbeat = kind, let response = responseIfMarked(request, at: step.now) {
            step.respond(id, response, to: request)
        } else {
            lists.noteAsked(kind, at: step.now)
            let call = Call(request, .client(kind), at: step.now)
            // What the agent cannot do itself still gets its chance, until the round ends.
            if !(nodes.areHanging && standIn(id, call, kind, in: &step)) {
                send(id, call, in: &step)
            }
        }
        return id
    }

    /// A write stays due.
    mutating func noteClientLeft(_ id: Int, in step: inout AgentStep) {
        held[id] = nil
        guard let call = calls[id], case .client = call.purpose else { return }
        // A node may respond to probes and still hang on this request.
        let enough = call.hold.map { $0 + Self.holdGrace / 2 } ?? 2 * Self.patience
        if call.tried.count == 1, step.now - call.began > enough {
            nodes.failover.moveOn(from: call.node)
        }
        _ = close(id, in: &step)
    }

    mutating func receive(_ response: AgentResponse, to id: Int, in step: inout AgentStep) {
        guard var call = calls.removeValue(forKey: id) else { return }
        defer { advance(in: &step) }
        if case .probe = call.purpose {
            let problem = response.isOfGateway ? response.summary : nil
            nodes.noteProbe(of: call.node, problem: problem, at: step.now)
        }
        if !response.isOfGateway { noteResponse(of: call.node, in: &step) }
        if case .probe = call.purpose { return }
        // In Consul's API 500 is also a client's mistake, and all nodes give 501 alike.
        if response.status >= (call.request.isNative ? 500 : 502)
            || !Failover<Int>.isFinal(code: response.code ?? 0)
        {
            nodes.failover.moveOn(from: call.node)
        }
        if response.isUnable {
            call.refusal = response
            return sendToNext(id, call, after: response.summary, in: &step)
        }
        switch call.purpose {
        case .client(let kind):
            var response = response
            lists.take(&response, to: kind, at: step.now)
            step.respond(id, response, to: call.request)
        case .write: finishWrite(id, response, in: &step)
        case .refresh(let key):
            lists.takeRefresh(
                response, of: key, request: call.request, began: call.began, at: step.now)
        case .probe: break
        }
    }

    mutating func noteFailure(_ cause: String, of id: Int, in step: inout AgentStep) {
        guard let call = calls.removeValue(forKey: id) else { return }
        if case .probe = call.purpose {
            nodes.noteProbe(of: call.node, problem: cause, at: step.now)
        } else {
            nodes.failover.moveOn(from: call.node)
            sendToNext(id, call, after: cause, in: &step)
        }
        advance(in: &step)
    }

    /// To be called about ten times a second.
    mutating func tick(in step: inout AgentStep) {
        for id in calls.filter({ $0.value.dueAt <= step.now }).keys.sorted() {
            noteOverdue(id, in: &step)
        }
        for id in held.filter({ $0.value.dueAt <= step.now }).keys.sorted() {
            resumeHeld(id, in: &step)
        }
        if step.now >= nextSweep {
            nextSweep = step.now + TimeSpan.second
            lists.sweep(at: step.now)
            expireWrites(in: &step)
        }
        advance(in: &step)
    }

    private mutating func advance(in step: inout AgentStep) {
        let wasOutage = nodes.isOutage
        if let hanging = nodes.endRoundIfDue(at: step.now) {
            if nodes.isOutage, !wasOutage {
                step.log("\(nodes.cause); programs get the last lists, and their writes are kept")
            }
            leave(hanging, in: &step)
        }
        for node in nodes.beginRoundIfDue(at: step.now) {
            var probe = Call(AgentRequest(.get, Route.nodes.path), .probe, at: step.now)
            let id = newID()
            probe.node = node
            calls[id] = probe
            step.actions.append(.call(id, probe.request, node: node))
        }
        if !writes.all.isEmpty { deliverWrites(in: &step) }
        while !nodes.isOutage, let (key, request) = lists.nextRefresh(at: step.now) {
            send(newID(), Call(request, .refresh(key), at: step.now), in: &step)
        }
    }

    // MARK: Calls

    mutating func send(_ id: Int, _ call: Call, in step: inout AgentStep) {
        var (call, request) = (call, call.request)
        call.node = nodes.failover.order.first { !call.tried.contains($0) } ?? 0
        call.tried.append(call.node)
        call.dueAt = step.now + Self.patience
        if let hold = call.hold, case .client(let kind) = call.purpose {
            // A node would respond at once to a poll for which even the agent has news.
            if !hasNews(for: call, kind) { call.dueAt = call.began + hold + Self.holdGrace }
            if step.now - call.began > Self.patience, request.method == .get {
                request = request.held(for: holdEnd(of: call) - step.now)
            }
        }
        calls[id] = call
        step.actions.append(.call(id, request, node: call.node))
    }

    private mutating func sendToNext(
        _ id: Int, _ call: Call, after failure: String, in step: inout AgentStep
    ) {
        if call.tried.count < nodes.names.count { return send(id, call, in: &step) }
        if call.refusal?.isOfGateway ?? true { nodes.isSuspected = true }
        giveUp(id, call, "no node of the registry responds: \(failure)", in: &step)
    }

    mutating func giveUp(_ id: Int, _ call: Call, _ cause: String, in step: inout AgentStep) {
        switch call.purpose {
        case .client(let kind):
            if standIn(id, call, kind, in: &step) { return }
            step.respond(
                id, call.refusal ?? .unavailable(cause, for: call.request), to: call.request)
        case .write: failWrite(id, call.refusal, cause, in: &step)
        case .refresh: lists.noteRefreshFailed()
        case .probe: break
        }
    }

    /// A node that thaws does not carry out a write whose connection is closed.
    private mutating func close(_ id: Int, in step: inout AgentStep) -> Call? {
        step.actions.append(.cancel(id))
        return calls.removeValue(forKey: id)
    }

    private mutating func noteOverdue(_ id: Int, in step: inout AgentStep) {
        guard let call = calls[id] else { return }
        nodes.isSuspected = true
        let end = call.began + (call.hold ?? .zero) + Self.holdGrace
        guard case .client(.poll) = call.purpose, step.now >= end else {
            calls[id]?.dueAt = max(end, step.now + Self.patience)
            return
        }
        // After a time-out of its own, the Swift library would take any list, even an older one.
        // But a poll with a short hold may only be waiting for a large list.
        let last = max(end + Self.holdGrace, call.began + 5 * Self.patience)
        calls[id]?.dueAt = last
        if step.now >= last, let call = close(id, in: &step) {
            giveUp(id, call, nodes.cause, in: &step)
        }
    }

    /// Takes the calls away from nodes that hang.
    private mutating func leave(_ hanging: Set<Int>, in step: inout AgentStep) {
        for id in calls.filter({ hanging.contains($0.value.node) }).keys.sorted() {
            guard let call = calls[id] else { continue }
            if case .probe = call.purpose { continue }
            if !nodes.isOutage, call.tried.count == nodes.names.count { continue }
            _ = close(id, in: &step)
            nodes.isOutage ? giveUp(id, call, nodes.cause, in: &step) : send(id, call, in: &step)
        }
    }

    private mutating func noteResponse(of node: Int, in step: inout AgentStep) {
        if let began = nodes.outageBegan {
            lists.noteOutageEnded(at: step.now)
            step.log(
                "\(nodes.names[node]) responds, after an outage of "
                    + "\((step.now - began) / TimeSpan.second) s")
        }
        nodes.noteResponse(of: node)
    }
}
