/// Writes whose clients wait for the peers.
extension Cluster {
    /// Replicates a client's writes, and responds once the nodes of the zone have them. Returns the
    /// numbers that the store has to acknowledge.
    mutating func replicate(
        _ keys: [InstanceKey], as priority: Outbox.Priority, for write: AckTracker.Write,
        in step: inout Step
    ) -> [UInt64] {
        let wait = settings.acknowledgementWait
        let count = wait > .zero ? peers.count(where: \.isAwaited) : 0
        var write = write
        write.missing = count * keys.count
        write.copiesNeeded = count * (keys.count - 1) + 1
        let number = write.isComplete ? nil : acks.add(write, peersWait: wait, at: step.now)
        replicate(keys, as: priority, waiting: number, at: step.now)
        if write.isComplete { respond(to: write, in: &step) }
        return number.map { [$0] } ?? []
    }

    /// The same for an operator's rule.
    mutating func replicate(
        _ report: some OperatorReport, _ storage: Storage, for id: RequestID, in step: inout Step
    ) -> [UInt64] {
        let key = report.keys[0]
        let targets = recipients(of: key)
        let missing = targets.count { peers[$0].isReachable }
        let write = AckTracker.Write(
            request: id, missing: missing, storage: storage, report: report)
        let waiting =
            write.isComplete ? [] : [acks.add(write, peersWait: Storage.waitMax, at: step.now)]
        for peer in targets {
            peers[peer].outbox.append(
                key, waiting: peers[peer].isReachable ? waiting : [], since: step.now)
        }
        if write.isComplete { respond(to: write, in: &step) }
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

    /// Counts an acknowledgement for each number. `isCopied`: a node of this project has the write.
    /// Otherwise the peer is only not waited for any more.
    mutating func acknowledge(_ numbers: [UInt64], isCopied: Bool = false, in step: inout Step) {
        let complete = acks.update(numbers) { write in
            write.missing -= 1
            if isCopied { write.copiesNeeded -= 1 }
            if write.copiesNeeded <= 0, write.storage != .needless { write.storage = .reached }
        }
        for write in complete { respond(to: write, in: &step) }
    }

    /// `isEmpty`: the store has lost what it had acknowledged before.
    mutating func acknowledgeStored(_ numbers: [UInt64], isEmpty: Bool, in step: inout Step) {
        if isEmpty { acks.noteStoreEmptied() }
        let complete = acks.update(numbers) { $0.storage = .reached }
        for write in complete { respond(to: write, in: &step) }
    }

    /// The clients of writes that the peer will not be sent wait no longer.
    mutating func abandon(_ numbers: [UInt64], at peer: Int, in step: inout Step) {
        acks.noteRejection(numbers, by: peers[peer].address)
        acknowledge(numbers, in: &step)
    }

    @inline(__always)
    var hasDeadlines: Bool { acks.nextDue != nil }

    mutating func expireAcks(until time: Instant, in step: inout Step) {
        for write in acks.expire(until: time, at: step.now) {
            if write.missing > 0 { step.journal.statistics.acknowledgementsMissed += 1 }
            respond(to: write, in: &step)
        }
    }

    private func respond(to write: AckTracker.Write, in step: inout Step) {
        guard write.isFound else { return step.respond(to: write.request, .notFound()) }
        let isStored = write.storage == .needless ? nil : write.storage == .reached
        let outcome = write.report.map { completed($0, isStored: isStored) }
        step.respond(to: write.request, outcome ?? .done(isStored: isStored ?? true))
    }

    /// The report with the nodes that know of the write by now, and those that do not.
    private func completed(_ report: any OperatorReport, isStored: Bool?) -> Outcome {
        var report = report
        report.isStored = isStored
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
