/// Writes whose clients wait for the peers.
extension Cluster {
    /// How long an operator waits for the other nodes and for the store.
    private static let operatorWait = 2 * TimeSpan.second

    /// Replicates a client's writes, and responds once the nodes of the zone have them.
    mutating func replicate(
        _ keys: [InstanceKey], as priority: Outbox.Priority, for id: RequestID, in step: inout Step
    ) {
        let wait = settings.acknowledgementWait
        let missing = wait > .zero ? peers.count(where: \.isAwaited) * keys.count : .zero
        guard missing > 0 else {
            step.respond(to: id, .done)
            return replicate(keys, as: priority, at: step.now)
        }
        let number = acks.wait(id, for: missing, until: step.now.addingSaturated(wait))
        replicate(keys, as: priority, waiting: number, at: step.now)
    }

    /// Replicates an operator's rule, and responds once the peers and the store have it. Returns
    /// the numbers that the store has to acknowledge, if `report.isStored` says that there is one.
    mutating func replicate(
        _ report: some OperatorReport, for id: RequestID, in step: inout Step
    ) -> [UInt64] {
        let key = report.keys[0]
        let targets = recipients(of: key)
        let missing = targets.count { peers[$0].isReachable } + (report.isStored == nil ? 0 : 1)
        let deadline = step.now.addingSaturated(Self.operatorWait)
        let waiting =
            missing > 0 ? [acks.wait(id, for: missing, until: deadline, report: report)] : []
        for peer in targets {
            peers[peer].outbox.append(
                key, waiting: peers[peer].isReachable ? waiting : [], since: step.now)
        }
        if missing == 0 { step.respond(to: id, completed(report)) }
        return waiting
    }

    /// A traffic rule goes to every node of this project, so its response tells which nodes follow
    /// it. A drain goes to the nodes of this zone and to one relay in each other zone, so its
    /// response waits only for these.
    private func recipients(of key: InstanceKey) -> [Int] {
        guard key.isTrafficRule else { return peers.indices.filter { peers[$0].target != nil } }
        return others.filter { peers[$0].isMember && !peers[$0].isBilibili }
    }

    /// bilibili nodes know no traffic rules, but are told of an evacuation instance by instance.
    func addresses(unableToFollow subject: OperatorRule.Subject) -> [String] {
        guard subject.evacuatedZone == nil else { return [] }
        return otherPeers.filter { $0.isMember && $0.isBilibili }.map(\.address)
    }

    /// Counts an acknowledgement for each number: a peer has the write, or is not waited for any
    /// more.
    mutating func acknowledge(_ numbers: [UInt64], in step: inout Step) {
        for write in acks.arrived(numbers) { respond(to: write, in: &step) }
    }

    /// `isEmpty`: the store has lost what it had acknowledged before.
    mutating func acknowledgeStored(_ numbers: [UInt64], isEmpty: Bool, in step: inout Step) {
        if isEmpty { acks.noteStoreEmptied() }
        acks.noteStored(numbers)
        acknowledge(numbers, in: &step)
    }

    /// The clients of writes that the peer will not be sent wait no longer.
    mutating func abandon(_ numbers: [UInt64], at peer: Int, in step: inout Step) {
        acks.noteRejection(numbers, by: peers[peer].address)
        acknowledge(numbers, in: &step)
    }

    @inline(__always)
    var hasDeadlines: Bool { acks.nextDue != nil }

    mutating func expireAcks(until time: Instant, in step: inout Step) {
        for write in acks.expire(at: time) {
            step.journal.statistics.acknowledgementsMissed += 1
            respond(to: write, in: &step)
        }
    }

    private func respond(to write: AckTracker.Write, in step: inout Step) {
        step.respond(to: write.request, write.report.map(completed) ?? .done)
    }

    /// The report with the nodes that know of the write by now, and those that do not.
    private func completed(_ report: any OperatorReport) -> Outcome {
        var report = report
        let rejecting = report.untold
        (report.told, report.untold) = ([address], [])
        for peer in otherPeers where peer.isMember && !(report is TrafficReport && peer.isBilibili)
        {
            // The relay of another zone passes a drain on at once.
            let isPassedOn = report.keys[0].isDrain && peer.zone != zone
            let way = isPassedOn ? peers.filter { $0.zone == peer.zone } : [peer]
            if peer.isReachable,
                !way.contains(where: { report.keys.contains(where: $0.isPending) }),
                !rejecting.contains(peer.address)
            {
                report.told.append(peer.address)
            } else {
                report.untold.append(peer.address)
            }
        }
        return report.outcome
    }
}
