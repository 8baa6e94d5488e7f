internal import DiscoveryClientRules
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// A call goes from one address to the next, until a node takes it or the agent gives it up.
extension Agent {
    struct Call {
        enum Purpose {
            case client(RequestKind)
            case write, probe
            case refresh(ListKey)
            /// The agent has acknowledged this heartbeat of an instance.
            case lateHeartbeat(of: String)
        }

        let request: AgentRequest
        var purpose: Purpose
        let began: Instant
        let hold: TimeSpan?
        /// The last one has the call.
        var tried: [ServerAddress] = []
        /// The last response that was not final. A node's outweighs any other.
        var refusal: AgentResponse?
        /// While the call is under way, it is overdue then. Otherwise it is sent again then.
        var dueAt = Instant.max
        /// For a write; see `NodeStatement.deadlineHeader`.
        var deadline: Int64?

        init(_ request: AgentRequest, _ purpose: Purpose, at now: Instant) {
            (self.request, self.purpose) = (request, purpose)
            (began, hold) = (now, request.api.hold(of: request))
        }

        var node: ServerAddress { tried[tried.count - 1] }

        /// A busy node must not refuse a heartbeat, and a late one undoes no write.
        var needsDeadline: Bool {
            switch purpose {
            case .client(.heartbeat), .lateHeartbeat: false
            default: request.isWrite
            }
        }
    }

    mutating func send(_ id: Int, _ call: Call, in step: inout AgentStep) {
        var (call, request) = (call, call.request)
        call.tried.append(nodes.next(after: call.tried) ?? nodes.failover.order[0])
        call.dueAt = step.now + Self.patience
        if let hold = call.hold, case .client(let kind) = call.purpose {
            // A node would respond at once to a poll for which even the agent has news.
            if !hasNews(for: kind) { call.dueAt = call.began + hold + Self.holdGrace }
            if step.now - call.began > Self.patience, request.method == .get {
                let rest = (holdEnd(of: call) - step.now) / TimeSpan.millisecond
                request = request.api.shortened(request, to: max(1, rest))
            }
        }
        var attempt = AgentStep.Attempt(node: call.node, timeout: request.timeout)
        if isRemembered(call) { attempt.stall = nodes.hangTime + 2 * Self.holdGrace }
        if let due = writes[id], due.duty == .kept {
            let age = max(.zero, step.now - due.acknowledged) / TimeSpan.millisecond
            request.headers[NodeStatement.ageHeader] = "\(age)"
        }
        // Without another node to ask, a time-out would gain nothing.
        if nodes.next(after: call.tried) == nil, !hasSubstitute(for: call, id) {
            attempt.timeout = max(attempt.timeout, Route.poll.seconds * TimeSpan.second)
        }
        if request.isWrite {
            attempt.timeout = max(attempt.timeout, nodes.hangTime + Self.holdGrace)
        }
        if call.needsDeadline {
            call.deadline = nodes.clocks.milliseconds(of: call.node, at: step.now + nodes.hangTime)
            request.headers[NodeStatement.deadlineHeader] = call.deadline.map { "\($0)" }
        }
        if !nodes.learnt.given.contains(call.node) {
            request.headers[NodeStatement.zoneHeader] = nodes.zone.map {
                NodeStatement.escaped($0.utf8)
            }
        }
        calls[id] = call
        step.actions.append(.call(id, request, attempt))
    }

    mutating func sendToNext(
        _ id: Int, _ call: Call, after failure: String, in step: inout AgentStep
    ) {
        let hasTime = !isRemembered(call) || step.now - call.began < nodes.hangTime
        let isWorthWaiting = !nodes.areHanging || !hasSubstitute(for: call, id)
        if hasTime, isWorthWaiting, nodes.next(after: call.tried) != nil {
            return send(id, call, in: &step)
        }
        if call.refusal?.source != .node { nodes.noteNoNodeResponded() }
        giveUp(id, call, "no node of the registry responds: \(failure)", in: &step)
    }

    mutating func giveUp(_ id: Int, _ call: Call, _ cause: String, in step: inout AgentStep) {
        switch call.purpose {
        case .client(let kind):
            if standIn(id, call, kind, in: &step) { return }
            step.respond(id, call.refusal ?? .unavailable(cause, for: call.request))
        case .write: failWrite(id, call.refusal, cause, in: &step)
        case .refresh: lists.noteRefreshFailed()
        case .probe, .lateHeartbeat: break
        }
    }

    /// Whether the agent has something better to offer than a wait for nodes that hang.
    private func hasSubstitute(for call: Call, _ id: Int) -> Bool {
        switch call.purpose {
        case .client(let kind): canStandIn(for: kind, call)
        case .write: writes[id]?.write.mayBeKept == true
        case .refresh, .probe: true
        case .lateHeartbeat: false
        }
    }

    mutating func close(_ id: Int, in step: inout AgentStep) -> Call? {
        step.actions.append(.cancel(id))
        if let call = calls[id] { keepOrder(after: id, call, at: step.now) }
        return calls.removeValue(forKey: id)
    }

    mutating func noteOverdue(_ id: Int, in step: inout AgentStep) {
        guard let call = calls[id] else { return }
        nodes.isSuspected = true
        if let due = writes[id] {
            // A slow node may still respond, so the last address keeps a write that holds up no
            // other client.
            let isInWay =
                nodes.areHanging && due.write.mayBeKept
                || writes.related(to: due, in: nodes.home).contains { $0.duty == .awaited }
            calls[id]?.dueAt = step.now + Self.holdGrace
            let hasOther =
                nodes.lastResponse > call.began + Self.patience
                && nodes.next(after: call.tried) != nil
            guard isInWay || hasOther, !mayStillArrive(call, at: step.now) else { return }
            _ = close(id, in: &step)
            return isInWay ? giveUp(id, call, nodes.cause, in: &step) : send(id, call, in: &step)
        }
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

    /// Before its deadline a write is not given up, because it could arrive behind its successor.
    private func mayStillArrive(_ call: Call, at now: Instant) -> Bool {
        call.deadline ?? .min > nodes.clocks.milliseconds(of: call.node, at: now)
    }

    /// Takes the calls away from nodes that hang, if another node or the agent can do better.
    mutating func leave(_ hanging: Set<ServerAddress>, in step: inout AgentStep) {
        for id in calls.filter({ hanging.contains($0.value.node) }).keys.sorted() {
            guard let call = calls[id], !mayStillArrive(call, at: step.now) else { continue }
            switch (call.purpose, nodes.isOutage) {
            case (.probe, _): break
            case (_, false) where nodes.next(after: call.tried) != nil:
                _ = close(id, in: &step)
                send(id, call, in: &step)
            case (.client(.heartbeat(let instance)), true) where call.refusal?.source != .node:
                step.respond(id, call.request.api.acknowledgement(of: call.request))
                calls[id]?.purpose = .lateHeartbeat(of: instance)
            case (_, true) where hasSubstitute(for: call, id):
                _ = close(id, in: &step)
                giveUp(id, call, nodes.cause, in: &step)
            default: break
            }
        }
    }
}
