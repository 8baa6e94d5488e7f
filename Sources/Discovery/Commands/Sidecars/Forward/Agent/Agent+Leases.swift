internal import DiscoveryCore

/// A registration with a lease goes out only when its provider shows life after a node has
/// returned: its port accepts, or it sends a heartbeat.
///
/// A lease may also have run out while the agent acknowledged the heartbeats. The provider would
/// learn that only with its next heartbeat, so the agent keeps its registration in memory.
extension Agent {
    private static let probePause = 500 * TimeSpan.millisecond
    /// Bounds the memory of the followed leases like that of the kept writes.
    private static let leaseBytesMax = DueWrites.bytesMax / DueWrites.countMax

    mutating func follow(lease due: DueWrite) {
        guard due.write.mayBeKept, let instance = due.write.service,
            leases.count < DueWrites.countMax, due.byteCount <= Self.leaseBytesMax,
            writes.related(to: due, in: nodes.home).isEmpty
        else { return }
        leases[instance] = DueWrite(
            id: due.id, request: due.request, write: due.write, home: nodes.home,
            lastSign: due.lastSign, duty: .repeatedIfLost)
    }

    /// Returns whether the agent responds itself, because the registration is still due. At a node
    /// the heartbeat would renew the record of a predecessor, perhaps with another port.
    mutating func takeHeartbeat(of instance: String, in step: inout AgentStep) -> Bool {
        leases[instance]?.lastSign = step.now
        leases[instance]?.port = .own
        let last = writes.all.last { $0.write.service == instance && $0.home.admits(nodes.home) }
        guard let last, last.write.needsLife, last.duty != .awaited else { return false }
        writes[last.id] = last.renewed(in: &step)
        noteLife(of: last.id, in: &step)
        return true
    }

    /// Whether a heartbeat of the instance may reach a node; see `takeHeartbeat`.
    func isRegistered(_ instance: String) -> Bool {
        !writes.all.contains { $0.write.service == instance && $0.duty == .kept }
    }

    mutating func notePortClaim(by claimant: DueWrite) {
        for due in writes.all where claimant.takesPort(of: due) {
            writes[due.id]?.port = .lost
        }
        for (instance, due) in leases where claimant.takesPort(of: due) {
            leases[instance]?.port = .lost
        }
    }

    /// Takes the result of `AgentStep.Action.probePort`.
    mutating func notePort(of probed: DueWrite, isOpen: Bool, in step: inout AgentStep) {
        if isOpen {
            if writes[probed.id]?.port != .lost { noteLife(of: probed.id, in: &step) }
            return
        }
        if writes[probed.id]?.port == .own { writes[probed.id]?.port = .closed }
        guard let instance = probed.write.service, let lease = leases[instance] else { return }
        if lease.id == probed.id, lease.port == .own { leases[instance]?.port = .closed }
    }

    /// `id`: that of a kept registration.
    private mutating func noteLife(of id: Int, in step: inout AgentStep) {
        guard !nodes.isOutage, var due = writes[id], !due.isAlive else { return }
        due.isAlive = true
        if due.complaint.isEmpty { due.retryAt = step.now }
        writes[id] = due
        deliverWrites(in: &step)
    }

    /// The last registration of these instances must not be repeated.
    mutating func forget(leasesOf instances: [String], in step: inout AgentStep) {
        for instance in instances { leases[instance] = nil }
        for due in writes.all
        where due.duty == .repeatedIfLost && instances.contains(due.write.service ?? "") {
            remove(due, in: &step)
        }
    }

    /// Signs of life from before an outage no longer count.
    mutating func noteReturnOfNodes() {
        for var due in writes.all where !due.isUnderWay {
            (due.isAlive, due.retryAt, due.complaint) = (false, .longAgo, "")
            writes[due.id] = due
        }
        for var due in exchange(&leases, with: [:]).values.sorted(by: { $0.id < $1.id }) {
            due.id = newID()
            writes[due.id] = due
        }
    }

    /// To be called at each tick.
    mutating func awaitLife(in step: inout AgentStep) {
        guard let returned = nodes.upSince else { return }
        for due in writes.all where due.waitsForLife && due.home.admits(nodes.home) {
            let since = due.duty == .kept ? max(due.lastSign, returned) : due.lastSign
            if step.now - since > due.write.lease ?? .zero {
                remove(due, in: &step)
                guard due.duty == .kept else { continue }
                step.log("\(due.write.title) is dropped, because its provider shows no life")
            } else if due.retryAt <= step.now {
                writes[due.id]?.retryAt = step.now + Self.probePause
                step.actions.append(.probePort(of: due))
            }
        }
    }

    /// To be called once a second. In an outage, ports are probed only to learn which have closed.
    mutating func sweepLeases(in step: inout AgentStep) {
        let now = step.now
        leases = leases.filter { now - $0.value.lastSign <= $0.value.write.lease ?? .zero }
        guard nodes.isOutage else { return }
        for due in writes.all.filter(\.waitsForLife) + leases.values.sorted(by: { $0.id < $1.id })
        where due.port == .own {
            step.actions.append(.probePort(of: due))
        }
    }
}
