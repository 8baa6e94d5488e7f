internal import DiscoveryClientRules
internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryPlatform
internal import DiscoveryWire

/// A write is delivered once. Repeating it later would undo what an operator has done since.
extension Agent {
    private static let retryPause = TimeSpan.second
    /// By then the name may have moved to another machine, which only the age would tell a node.
    private static let leaseWriteLifetime = TimeSpan.hour
    /// The longest TTL.
    private static let reportLifetime = TimeSpan.day

    /// Takes back a write that was kept before a restart. Returns false if the request is none.
    /// `home`: nil in a file of release 1.6. `acknowledged`: nil in a file before release 2.1.
    mutating func restore(
        _ request: AgentRequest, id: Int, home: ClusterHome?, lastSign: Instant,
        acknowledged: Instant? = nil
    ) -> Bool {
        guard case .write(let write) = request.kind else { return false }
        writes[id] = DueWrite(
            id: id, request: request, write: write, home: home ?? nodes.home, lastSign: lastSign,
            acknowledged: write.kind == .report ? lastSign : acknowledged ?? lastSign, duty: .kept,
            isSaved: true)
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
        notePortClaim(by: due)
        writes[id] = due
        deliverWrites(in: &step)
    }

    mutating func deliverWrites(in step: inout AgentStep) {
        let home = nodes.home
        if nodes.ignoreAge || writes.all.count > DueWrites.countMax / 2 { dropOld(in: &step) }
        while let stuck = writes.firstStuck(nodesHang: nodes.areHanging, in: home) {
            let cause = nodes.isOutage ? nodes.cause : "an earlier write still waits for a node"
            keep(stuck, orElse: .unavailable(cause, for: stuck.request), in: &step)
        }
        for due in writes.ready(at: step.now, includingKept: nodes.upSince != nil, in: home) {
            writes[due.id]?.isUnderWay = true
            let api = due.request.api
            var request = due.request
            if due.duty == .repeatedIfLost {
                request = api.heartbeat(for: request) ?? request
            } else if due.write.kind == .registration,
                replaced(by: due).contains(where: { $0.write.kind == .deregistration })
            {
                request = api.replacingDeregistration(request)
            }
            send(due.id, Call(request, .write, at: step.now), in: &step)
        }
    }

    /// Drops the writes with a lease that have had no sign of life for an hour.
    private mutating func dropOld(in step: inout AgentStep) {
        for due in writes.all where due.duty != .awaited && !due.isUnderWay {
            guard let lease = due.write.lease,
                step.now - due.lastSign > max(lease, Self.leaseWriteLifetime)
            else { continue }
            remove(due, in: &step)
            step.log("\(due.write.title) is dropped, because no node has taken it for an hour")
        }
    }

    /// To be called when a write's call has ended. A node dates a write by its arrival, so the time
    /// on the way makes it look later. The service's other writes must not look earlier for that.
    mutating func keepOrder(after id: Int, _ call: Call, at now: Instant) {
        guard case .write = call.purpose, let due = writes[id] else { return }
        let latest = min(due.acknowledged, call.began) + (now - call.began) + .millisecond
        for other in writes.related(to: due, in: nodes.home) where other.write.kind != .report {
            writes[other.id]?.acknowledged = max(other.acknowledged, latest)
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
        let isFinal = response.status != 429 && response.isFinal
        if due.duty != .awaited, !isFinal || !isCertain {
            return postpone(due, after: response, in: &step)
        }
        if due.duty == .repeatedIfLost, response.isNotFound {
            // The client would have registered again after its last heartbeat, and no later.
            (due.duty, due.isUnderWay, due.acknowledged) = (.kept, false, due.lastSign)
            return writes[id] = due
        }
        remove(due, in: &step)
        if response.isSuccess || response.isNotFound && due.write.isRemoval {
            clockOfLastWrite = response.statement?.clock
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
        var due = due
        due.acknowledged = step.now
        due.request.headers[NodeStatement.afterHeader] = clockOfLastWrite.map { "\($0)" }
        let hasRoom = writes.hasRoom(for: due)
        let problem = hasRoom ? step.save(due) : "too many writes are kept"
        if let problem, due.write.needsFolder || !hasRoom {
            step.log("\(due.write.title) is refused, because it cannot be kept: \(problem)")
            return refuse(due, with: .unavailable(problem, for: due.request), in: &step)
        }
        (due.duty, due.isSaved) = (.kept, problem == nil)
        writes[due.id] = due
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
        guard let refusal, refusal.source != .notOurNode || nodes.upSince != nil else { return }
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
            if due.write.kind == .report, step.now - due.lastSign > Self.reportLifetime {
                remove(due, in: &step)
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
        (due.lastSign, due.port) = (step.now, .own)
        if write.kind == .report { due.acknowledged = step.now }
        if isSaved { step.actions.append(.touch(write: id)) }
        return due
    }
}
