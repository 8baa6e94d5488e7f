internal import DiscoveryClientRules
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// The decisions of `discovery forward`. Like Core, it has no clock, socket or file.
///
/// A request goes to one node after the other. Only if none takes it does the agent respond itself:
/// with a remembered list, or by keeping the write. One ID names a request and its call to a node.
struct Agent {
    static let patience = TimeSpan.second
    /// How late a node may respond to a request that it has held.
    static let holdGrace = 250 * TimeSpan.millisecond

    var nodes: Reachability
    var lists = RememberedLists()
    var writes = DueWrites()
    /// The delivered registrations whose providers send heartbeats, by instance.
    var leases: [String: DueWrite] = [:]
    /// The calls under way.
    var calls: [Int: Call] = [:]
    /// The polls that no node has taken, and for which no list has news.
    var held: [Int: Call] = [:]
    var lastID = 0
    /// See `NodeStatement.afterHeader`.
    var clockOfLastWrite: Int64?
    private var nextSweep = Instant.longAgo
    private var loggedOutage: Instant?
    private var hasMetBilibiliNode = false

    init(nodes: LearntNodes) { self.nodes = Reachability(nodes) }

    mutating func newID() -> Int {
        lastID += 1
        return lastID
    }

    /// Returns the ID of the request.
    mutating func receive(_ request: AgentRequest, in step: inout AgentStep) -> Int {
        let (id, kind) = (newID(), request.kind)
        switch kind {
        case .write(let write):
            // From now on, such a heartbeat would renew the record of a predecessor.
            if let late = write.service.flatMap(lateHeartbeat) { _ = close(late, in: &step) }
            add(write, request, id: id, in: &step)
            return id
        case .heartbeat(let instance) where takeHeartbeat(of: instance, in: &step):
            step.respond(id, request.api.acknowledgement(of: request))
            sendLate(request, of: instance, in: &step)
            return id
        case .update(let instances): forget(leasesOf: instances, in: &step)
        default: break
        }
        let call = Call(request, .client(kind), at: step.now)
        if !(nodes.areHanging && standIn(id, call, kind, in: &step)) {
            send(id, call, in: &step)
        } else if case .heartbeat(let instance) = kind {
            sendLate(request, of: instance, in: &step)
        }
        return id
    }

    /// Sends a heartbeat that the agent has acknowledged, because the nodes may only be slow. A
    /// late heartbeat undoes no write.
    private mutating func sendLate(
        _ heartbeat: AgentRequest, of instance: String, in step: inout AgentStep
    ) {
        guard lateHeartbeat(of: instance) == nil, isRegistered(instance) else { return }
        send(newID(), Call(heartbeat, .lateHeartbeat(of: instance), at: step.now), in: &step)
    }

    /// The ID of the call that is under way.
    private func lateHeartbeat(of instance: String) -> Int? {
        calls.first { if case .lateHeartbeat(instance) = $1.purpose { true } else { false } }?.key
    }

    /// The client's write is still delivered, as it would be by a node.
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
        keepOrder(after: id, call, at: step.now)
        var response = response
        if call.request.route != nil {
            response.restoreNativeForm()
            response.code = response.nativeCode
        }
        response.source = nodes.source(of: response, to: call.request, from: call.node)
        if case .probe = call.purpose { return takeProbe(response, call, in: &step) }
        switch response.source {
        case .node: noteResponse(response, of: call.node, in: &step)
        case .probablyNode: nodes.isSuspected = true
        case .notOurNode: nodes.noteFailure(of: call.node)
        }
        if response.isUnable || !response.isFinal {
            nodes.failover.moveOn(from: call.node)
        }
        guard isFinal(response, to: id, call) else {
            // The node's clock may only be ahead of all that were known, so it gets a second try.
            if response.statement?.clock ?? 0 > call.deadline ?? .max, call.refusal == nil {
                call.tried = []
            }
            if response.source == .node || call.refusal?.source != .node { call.refusal = response }
            return sendToNext(id, call, after: response.summary, in: &step)
        }
        switch call.purpose {
        case .client(let kind):
            if case .heartbeat(let instance) = kind, response.isNotFound, response.source == .node {
                leases[instance] = nil
            }
            if call.request.method == .get {
                lists.take(&response, to: kind, at: step.now)
                NodeAddresses.replace(in: &response, for: call.request)
            }
            step.respond(id, response)
        case .write: finishWrite(id, response, in: &step)
        case .refresh(let key):
            lists.takeRefresh(response, of: key, call.request, began: call.began, at: step.now)
        case .probe, .lateHeartbeat: break
        }
    }

    /// A denial, and a heartbeat's 404, are final even from a proxy: the client has to act on them.
    private func isFinal(_ response: AgentResponse, to id: Int, _ call: Call) -> Bool {
        if response.source != .notOurNode { return !response.isUnable }
        if response.statement != nil { return false }
        switch call.purpose {
        case .client(.heartbeat): return response.isDenied || response.isNotFound
        case .write:
            return writes[id]?.duty == .awaited
                && (response.isDenied || response.isNotFound && writes[id]?.write.kind == .report)
        default: return response.isDenied
        }
    }

    private mutating func takeProbe(
        _ response: AgentResponse, _ call: Call, in step: inout AgentStep
    ) {
        let problem = response.source == .node ? nil : response.summary
        nodes.noteProbe(of: call.node, problem: problem, after: step.now - call.began)
        guard problem == nil else { return }
        noteResponse(response, of: call.node, in: &step)
        guard let statement = response.statement else { return }
        nodes.learnt.learn(from: response.plainBytes, statement, at: call.node)
    }

    mutating func noteFailure(_ cause: String, of id: Int, in step: inout AgentStep) {
        guard let call = calls.removeValue(forKey: id) else { return }
        if case .probe = call.purpose {
            nodes.noteProbe(of: call.node, problem: cause, after: step.now - call.began)
        } else {
            keepOrder(after: id, call, at: step.now)
            nodes.noteFailure(of: call.node)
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
            sweepWrites(in: &step)
            sweepLeases(in: &step)
        }
        awaitLife(in: &step)
        advance(in: &step)
    }

    private mutating func advance(in step: inout AgentStep) {
        let hanging = nodes.endRoundIfDue(at: step.now)
        switch (exchange(&loggedOutage, with: nodes.outageBegan), nodes.outageBegan) {
        case (nil, _?):
            step.log("\(nodes.cause); programs get the last lists, and their writes are kept")
        case (let began?, nil):
            let seconds = (step.now - began) / TimeSpan.second
            step.log("\(nodes.failover.order[0]) responds, after an outage of \(seconds) s")
            noteReturnOfNodes()
        default: break
        }
        if let hanging { leave(hanging, in: &step) }
        for node in nodes.takeDueProbes(at: step.now) {
            let request = AgentRequest(
                .get, LearntNodes.target, headers: ["User-Agent": CommandAgent.name])
            let id = newID()
            var probe = Call(request, .probe, at: step.now)
            probe.tried = [node]
            calls[id] = probe
            // A learnt address may have passed to a stranger.
            let attempt = AgentStep.Attempt(
                node: node, timeout: Reachability.probeTimeout,
                sendsToken: nodes.failover.order.contains(node))
            step.actions.append(.call(id, request, attempt))
        }
        if !writes.all.isEmpty { deliverWrites(in: &step) }
        while !nodes.isOutage, let (key, request) = lists.nextRefresh(at: step.now) {
            send(newID(), Call(request, .refresh(key), at: step.now), in: &step)
        }
    }

    private mutating func noteResponse(
        _ response: AgentResponse, of node: ServerAddress, in step: inout AgentStep
    ) {
        if response.statement == nil, !exchange(&hasMetBilibiliNode, with: true) {
            step.log(
                "\(node) responds like a bilibili node, so this program is a plain proxy for it, "
                    + "and remembers none of its lists")
        }
        nodes.noteResponse(of: node, response.statement, at: step.now)
    }
}
