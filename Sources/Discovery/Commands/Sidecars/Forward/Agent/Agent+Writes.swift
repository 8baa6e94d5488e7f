internal import DiscoveryCore
internal import DiscoveryWire

/// A write is delivered once. Repeating it later would undo what an operator has done since.
extension Agent {
    private static let retryPause = TimeSpan.second
    /// By then the lease has run out, and the name may have moved to another machine.
    private static let leaseWriteLifetime = TimeSpan.hour
    /// The longest TTL.
    private static let reportLifetime = TimeSpan.day

    /// Takes back a write that was kept before a restart. Returns false if the request is none.
    /// `home`: nil in a file of release 1.6.
    mutating func restore(_ request: AgentRequest, id: Int, home: ClusterHome?, lastSign: Instant)
        -> Bool
    {
        guard case .write(let write) = request.kind else { return false }
        writes[id] = DueWrite(
            id: id, request: request, write: write, home: home ?? nodes.home, lastSign: lastSign,
            duty: .kept, isSaved: true)
        lastID = max(lastID, id)
        return true
    }

    mutating func add(
        _ write: ServiceWrite, _ request: AgentRequest, id: Int, in step: inout AgentStep
    ) {
        var due = DueWrite(
            id: id, request: request, write: write, home: nodes.home, lastSign: step.now)
        if write.isOfService, let service = write.service { leases[service] = nil }
        if write.kind == .deregistration {
            // So it also replaces the reports, which name no service.
            due.write.checks = writes.related(to: due, in: nodes.home).flatMap(\.write.checks)
        }
        writes[id] = due
        deliverWrites(in: &step)
    }

    mutating func deliverWrites(in step: inout AgentStep) {
        let home = nodes.home
        while let stuck = writes.firstStuck(nodesHang: nodes.areHanging, in: home) {
            let cause = nodes.isOutage ? nodes.cause : "an earlier write still waits for a node"
            keep(stuck, orElse: .unavailable(cause, for: stuck.request), in: &step)
        }
        for due in writes.ready(at: step.now, includingKept: nodes.upSince != nil, in: home) {
            writes[due.id]?.isUnderWay = true
            let (api, replaced) = (due.request.api, replaced(by: due))
            let heartbeat = due.duty == .repeatedIfLost ? api.heartbeat(for: due.request) : nil
            let request = api.delivery(
                of: due.request, age: due.duty == .kept ? step.now - due.lastSign : .zero,
                replacesDeregistration: due.write.kind == .registration
                    && replaced.contains { $0.write.kind == .deregistration })
            send(due.id, Call(heartbeat ?? request, .write, at: step.now), in: &step)
        }
    }

    /// The response is not one for which the next node is asked.
    mutating func finishWrite(_ id: Int, _ response: AgentResponse, in step: inout AgentStep) {
        guard var due = writes[id] else { return }
        // Some errors count only if they come again. By then a probe has shown a proxy without its
        // node, and a check's service has arrived from the node that has taken it.
        let isCertain =
            response.isSuccess || due.complaint == response.summary
            || response.source == .node && due.write.isOfService
        let isFinal = response.status != 429 && Failover<Int>.isFinal(code: response.code ?? 0)
        if due.duty != .awaited, !isFinal || !isCertain {
            return postpone(due, after: response, in: &step)
        }
        if due.duty == .repeatedIfLost, response.isNotFound {
            (due.duty, due.isUnderWay) = (.kept, false)
            return writes[id] = due
        }
        remove(due, in: &step)
        if response.isSuccess || response.isNotFound && due.write.isRemoval {
            for old in replaced(by: due) { remove(old, in: &step) }
            if due.write.needsLife, response.statement != nil { follow(lease: due) }
        } else if due.duty == .kept, due.write.kind != .report {
            step.log(
                "\(due.write.title) is dropped, because a node refuses it: \(response.summary)")
        }
        if due.duty == .awaited { step.respond(id, response) }
    }

    /// No node has taken the write. `refusal`: the best response.
    mutating func failWrite(
        _ id: Int, _ refusal: AgentResponse?, _ cause: String, in step: inout AgentStep
    ) {
        writes[id]?.isUnderWay = false
        guard let due = writes[id] else { return }
        if due.duty != .awaited { return postpone(due, after: refusal, in: &step) }
        let error = refusal ?? .unavailable(cause, for: due.request)
        // A client with a lease tries again, and an acknowledgement would only hide the cause.
        if due.write.needsLife, error.source == .node { return refuse(due, with: error, in: &step) }
        keep(due, orElse: error, in: &step)
        if let kept = writes[id] { postpone(kept, after: refusal, in: &step) }
    }

    private mutating func keep(
        _ due: DueWrite, orElse error: AgentResponse, in step: inout AgentStep
    ) {
        guard due.write.mayBeKept else { return refuse(due, with: error, in: &step) }
        let (acknowledgement, replaced) = (
            due.request.api.acknowledgement(of: due.request), replaced(by: due)
        )
        // Most reports equal the last one, and need no sync of the disk.
        if due.write.kind == .report, let last = replaced.last, last.isSaved,
            last.request.target == due.request.target, last.request.body == due.request.body
        {
            (writes[due.id], writes[last.id]) = (nil, last.renewed(in: &step))
            return step.respond(due.id, acknowledgement)
        }
        let hasRoom = writes.hasRoom(for: due)
        let problem = hasRoom ? step.save(due) : "too many writes are kept"
        if let problem, due.write.needsFolder || !hasRoom {
            step.log("\(due.write.title) is refused, because it cannot be kept: \(problem)")
            return refuse(due, with: .unavailable(problem, for: due.request), in: &step)
        }
        writes[due.id]?.duty = .kept
        writes[due.id]?.isSaved = problem == nil
        for old in replaced where due.erases(old) { remove(old, in: &step) }
        step.respond(due.id, acknowledgement)
    }

    private func replaced(by due: DueWrite) -> [DueWrite] {
        writes.related(to: due, in: nodes.home).filter { !$0.isUnderWay && due.replaces($0) }
    }

    private mutating func postpone(
        _ due: DueWrite, after refusal: AgentResponse?, in step: inout AgentStep
    ) {
        var due = due
        (due.isUnderWay, due.isAlive, due.retryAt) = (false, false, step.now + Self.retryPause)
        writes[due.id] = due
        // The line about the outage names a proxy's response.
        guard let refusal, refusal.source != .stranger || nodes.upSince != nil else { return }
        complain(of: due, refusal.summary, in: &step)
    }

    private mutating func complain(of due: DueWrite, _ cause: String, in step: inout AgentStep) {
        if due.complaint == cause { return }
        writes[due.id]?.complaint = cause
        if due.write.kind == .report { return }
        step.log("\(due.write.title) is kept until a node takes it: \(cause)")
    }

    private mutating func refuse(
        _ due: DueWrite, with error: AgentResponse, in step: inout AgentStep
    ) {
        writes[due.id] = nil
        step.respond(due.id, error)
    }

    mutating func remove(_ due: DueWrite, in step: inout AgentStep) {
        writes[due.id] = nil
        if due.isSaved { step.actions.append(.erase(write: due.id)) }
    }

    /// To be called once a second.
    mutating func sweepWrites(in step: inout AgentStep) {
        for due in writes.all where due.duty != .awaited && !due.isUnderWay {
            let (idle, title) = (step.now - due.lastSign, due.write.title)
            if due.write.kind == .report, idle > Self.reportLifetime {
                remove(due, in: &step)
            } else if let lease = due.write.lease, idle > max(lease, Self.leaseWriteLifetime) {
                remove(due, in: &step)
                step.log("\(title) is dropped, because no node has taken it for an hour")
            } else if nodes.upSince != nil, !due.home.admits(nodes.home) {
                complain(of: due, "it was meant for another cluster", in: &step)
            }
        }
    }
}

extension DueWrite {
    /// After a heartbeat, or an equal report.
    func renewed(in step: inout AgentStep) -> DueWrite {
        var due = self
        due.lastSign = step.now
        if isSaved { step.actions.append(.touch(write: id)) }
        return due
    }
}
