internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryWire

/// A write is delivered once. Repeating it later would undo what an operator has done since.
extension Agent {
    private static let retryPause = TimeSpan.second
    /// By then the lease has run out, and the name may have moved to another machine.
    private static let leaseDeregistrationLifetime = TimeSpan.hour
    /// Longer than any pause between two heartbeats.
    private static let markLifetime = TimeSpan.day

    /// Takes back a write that was kept before a restart. Returns false if the request is none.
    mutating func restore(_ request: AgentRequest, id: Int, arrived: Instant, at now: Instant)
        -> Bool
    {
        guard let write = ServiceWrite(request) else { return false }
        let time = write.kind == .leaseRegistration ? now : arrived
        writes[id] = DueWrite(id: id, request: request, write: write, arrived: time, isKept: true)
        lastID = max(lastID, id)
        return true
    }

    mutating func deliverWrites(in step: inout AgentStep) {
        while let stuck = writes.firstStuck(nodesHang: nodes.areHanging) {
            let cause = nodes.isOutage ? nodes.cause : "an earlier write still waits for a node"
            keep(stuck, orElse: .unavailable(cause, for: stuck.request), in: &step)
        }
        for due in writes.ready(at: step.now, includingKept: !nodes.isOutage) {
            writes[due.id]?.isUnderWay = true
            send(due.id, Call(due.request, .write, at: step.now), in: &step)
        }
    }

    /// A node has responded, and has not said that it is unable.
    mutating func finishWrite(_ id: Int, _ response: AgentResponse, in step: inout AgentStep) {
        guard let due = writes[id] else { return }
        let isFinal = response.status != 429 && Failover<Int>.isFinal(code: response.code ?? 0)
        if due.isKept, !isFinal { return postpone(due, after: response, in: &step) }
        remove(due, in: &step)
        if response.isSuccess || response.isNotFound && due.isRemoval {
            for mark in writes.marks(of: due.write.service) where mark.id < id {
                remove(mark, in: &step)
            }
        } else if due.isKept {
            step.log("\(due.title) is dropped, because a node refuses it: \(response.summary)")
        }
        if !due.isKept { step.respond(id, response, to: due.request) }
    }

    /// No node has taken the write. `refusal`: what the last one has said.
    mutating func failWrite(
        _ id: Int, _ refusal: AgentResponse?, _ cause: String, in step: inout AgentStep
    ) {
        writes[id]?.isUnderWay = false
        guard let due = writes[id] else { return }
        if due.isKept { return postpone(due, after: refusal, in: &step) }
        let error = refusal ?? .unavailable(cause, for: due.request)
        if due.write.kind == .leaseRegistration, isOfNode(refusal, due.request) {
            return refuse(due, with: error, in: &step)
        }
        keep(due, orElse: error, in: &step)
        if let kept = writes[id] { postpone(kept, after: refusal, in: &step) }
    }

    /// Whether a node has refused, and not a load balancer. A client with a lease then gets the
    /// refusal: the agent would not deliver its write, and would only hide the cause.
    func isOfNode(_ refusal: AgentResponse?, _ request: AgentRequest) -> Bool {
        guard let refusal, !nodes.isOutage else { return false }
        return request.isNative ? refusal.code != nil : refusal.status == 503
    }

    private mutating func keep(
        _ due: DueWrite, orElse error: AgentResponse, in step: inout AgentStep
    ) {
        if due.write.kind == .immediate { return refuse(due, with: error, in: &step) }
        let problem = writes.hasRoom(for: due) ? step.save(due) : "too many writes are kept"
        if let problem {
            step.log("\(due.title) is refused, because it cannot be kept: \(problem)")
            return refuse(due, with: error, in: &step)
        }
        writes[due.id]?.isKept = true
        for old in writes.replaced(around: due.write) { remove(old, in: &step) }
        step.respond(due.id, Self.acknowledgement(of: due.request), to: due.request)
    }

    private mutating func postpone(
        _ due: DueWrite, after refusal: AgentResponse?, in step: inout AgentStep
    ) {
        var due = due
        (due.isUnderWay, due.retryAt) = (false, step.now + Self.retryPause)
        if let summary = refusal?.summary, exchange(&due.complaint, with: summary) != summary {
            step.log("\(due.title) is kept until a node takes it: \(summary)")
        }
        writes[due.id] = due
        for old in writes.replaced(around: due.write) { remove(old, in: &step) }
    }

    private mutating func refuse(
        _ due: DueWrite, with error: AgentResponse, in step: inout AgentStep
    ) {
        writes[due.id] = nil
        step.respond(due.id, error, to: due.request)
    }

    private mutating func remove(_ due: DueWrite, in step: inout AgentStep) {
        writes[due.id] = nil
        if due.isKept { step.actions.append(.erase(write: due.id)) }
    }

    mutating func expireWrites(in step: inout AgentStep) {
        for due in writes.all where due.isKept && !due.isUnderWay {
            let age = step.now - due.arrived
            if due.isMark, age > Self.markLifetime { remove(due, in: &step) }
            if due.write.kind == .leaseDeregistration, age > Self.leaseDeregistrationLifetime {
                remove(due, in: &step)
                step.log("\(due.title) is dropped, because no node has taken it for an hour")
            }
        }
    }

    // MARK: Heartbeats

    /// The response to a heartbeat of a marked instance; nil for any other. At a node, that
    /// heartbeat would renew the record of the program's predecessor, perhaps with another port.
    mutating func responseIfMarked(_ request: AgentRequest, at now: Instant) -> AgentResponse? {
        guard writes.all.contains(where: \.isMark),
            let service = ServiceWrite.service(renewedBy: request),
            let mark = writes.marks(of: service).last
        else { return nil }
        writes[mark.id]?.arrived = now
        if nodes.isOutage { return Self.acknowledgement(of: request) }
        return request.isNative ? .native(-404) : AgentResponse(status: 404)
    }

    static func acknowledgement(of request: AgentRequest) -> AgentResponse {
        request.isNative ? .native(0) : AgentResponse(status: request.method == .post ? 204 : 200)
    }
}
