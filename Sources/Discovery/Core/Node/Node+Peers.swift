/// Routes between the `Cluster`, which sends, and the merge of what arrives.
extension Node {
    /// The cluster's part of a step, after the inputs have been applied.
    mutating func advanceCluster(in step: inout Step) {
        if cluster.needsMembers {
            let departures = cluster.updateMembers(registry, own: own.key, in: &step)
            noteMembers(after: departures, at: step.moment)
        }
        if cluster.hasDeadlines { cluster.expireAcks(until: step.now, in: &step) }
        let peers = (0..<cluster.peerCount).lazy.map(PeerIndex.init)
        for peer in peers where cluster.hasRound(with: peer) {
            continueRound(with: peer, in: &step)
        }
        if cluster.finishStartupSync(instances: registry.instanceCount, in: &step) {
            watches.open(&registry, in: &step)
            restoration.isWaiting = false
        }
        if watches.readiness.isRefilling {
            watches.readiness.take(.refusedBySeeds(cluster.isRefusedBySeeds), in: &step)
        }
        for peer in peers where cluster.isSyncDue(with: peer, at: step.now) {
            if cluster.isUnproven(peer), own.slot != nil {
                cluster.resend(own.key, to: peer, at: step.now)
            }
            cluster.beginSync(with: peer, records, in: &step)
        }
        var work = settings.visitsPerStepMax
        for peer in peers where cluster.hasResends(for: peer) {
            cluster.advanceResends(for: peer, records, work: &work, at: step.now)
        }
        for peer in peers where cluster.prepareBatch(for: peer, in: &step) {
            cluster.sendBatch(to: peer, records, in: &step)
        }
        if checks.isEmpty || !(checks.hasRequests || checks.hasZoneResultQueries) { return }
        for peer in peers where cluster.mayAskToCheck(at: peer) { askToCheck(at: peer, in: &step) }
    }

    private mutating func askToCheck(at peer: PeerIndex, in step: inout Step) {
        let (address, now) = (cluster.address(of: peer), step.now)
        let pageBytes = cluster.messageBytes(to: peer)
        if let query = checks.nextZoneResultQuery(to: address, bytesMax: pageBytes, at: now) {
            return cluster.askToCheck(.zoneResults(query), size: 0, at: peer, in: &step)
        }
        guard checks.hasRequests(for: address),
            let requests = checks.nextRequests(
                to: address, bytesMax: cluster.checkRequestBytes(to: peer, at: now),
                leases.heartbeats, at: now)
        else { return }
        let size = requests.reduce(0) { $0 + $1.sizeEstimate }
        cluster.askToCheck(.checkRequests(requests), size: size, at: peer, in: &step)
    }

    mutating func noteMembers(after departures: Cluster.MemberChanges, at moment: Moment) {
        let now = moment.monotonic
        if departures.hasArrival { livenessSweep.begin(count: registry.slots.count) }
        if departures.hasNode {
            feed.noteDeparture(at: moment.wall)
            consumers.noteDeparture(at: now)
        }
        for address in departures.addresses { checks.dropRequests(to: address) }
        for zone in departures.unreachableZones { checks.noteForgottenNode(in: zone) }
        checks.noteNodes(checkers(), at: now)
        lostZones.noteChange(at: now)
    }

    private mutating func continueRound(with peer: PeerIndex, in step: inout Step) {
        if store.isOn { queueChanges(at: step.now) }
        for _ in 0..<cluster.mergeBudget {
            guard let (record, isCatchUp) = cluster.nextRecord(from: peer) else { break }
            step.input.isCatchUp = isCatchUp
            let merged = merge(record, in: &step)
            if case .taken = merged { noteTaken(record.key, from: peer, in: &step) }
            cluster.noteMerged(merged, record.key, from: peer, at: step.now)
        }
        if store.isOn { queueChanges(areCopied: step.input.isCatchUp, at: step.now) }
        step.input.isCatchUp = false
        defer {
            let deadline = cluster.transferDeadline(at: step.now)
            watches.readiness.take(.copying(until: deadline), in: &step)
        }
        guard cluster.mayContinueRound(with: peer),
            cluster.continueRound(with: peer, records, in: &step)
        else { return }
        watches.readiness.take(
            cluster.isInOwnZone(peer) ? .filled : .copiedFromOtherZone, in: &step)
        if cluster.hasCopiedHistory, cluster.hasHistory(peer) { restoration.isCaughtUp = true }
        leases.stability.noteCaughtUp(at: step.now)
    }

    private mutating func noteTaken(_ key: InstanceKey, from peer: PeerIndex, in step: inout Step) {
        if cluster.isBilibili(peer) { overruleBilibiliWrite(of: key, in: &step) }
    }

    // MARK: Responses of peers

    mutating func receive(_ reply: PeerReply, to call: UInt64, in step: inout Step) {
        if takeForSurvey(reply, to: call, in: &step) { return }
        guard let contact = cluster.receive(reply, to: call, registry, in: &step) else { return }
        defer { if leases.lateCount > 0 { noteHorizons(at: step.now) } }
        let peer = contact.peer
        if contact.isGivenUp { checks.dropRequests(to: cluster.address(of: peer)) }
        if let transition = contact.transition {
            checks.noteNodes(checkers(), at: step.now)
            lostZones.noteChange(at: step.now)
            let isReunion = transition == .found || transition == .recovered
            if isReunion, !cluster.address.isEmpty {
                leases.stability.notePeerReturned(at: step.now)
            }
        }
        guard contact.hasResponded else { return }
        if reply.node != id { restoration.hasKnownPeer = true }
        if case .answered(let response) = reply.outcome, let past = response.past {
            removals.noteForgotten(until: min(past.forgottenUntil, step.version))
        }
        if hasHealthWork { bilibili.note(hasPeer: cluster.hasBilibiliPeer) }
        if cluster.isBilibili(peer) { beginMarkingDrains(in: &step) }
        switch cluster.conclude(call, to: peer, reply.outcome, registry, in: &step) {
        case .changes(let reply, let sent): take(reply, to: sent, from: peer, in: &step)
        case .checkResponses(let checkResponses):
            let address = cluster.address(of: peer)
            checks.takeResponses(checkResponses, from: address, leases.heartbeats, in: &step)
        case .zoneResults(let page):
            let address = cluster.address(of: peer)
            checks.take(page, from: address, registry, leases.heartbeats, at: step.now)
        case .sync(let request, let reply):
            cluster.finishSync(request, with: peer, reply, records, in: &step)
        case nil: break
        }
    }

    /// Takes the later heartbeats and newer records, of which there is at most one for each that
    /// was sent.
    private mutating func take(
        _ reply: ChangesReply, to sent: Changes, from peer: PeerIndex, in step: inout Step
    ) {
        for heard in reply.heard.prefix(sent.renewals.count)
        where Int(heard.renewal) < sent.renewals.count {
            let renewal = sent.renewals[Int(heard.renewal)]
            let key = sent.bytes.span.extracting(renewal.key.range)
            guard let slot = registry.find(key), registry[slot].version == renewal.version else {
                continue
            }
            noteHeartbeat(of: slot, by: .peer, age: heard.age, from: sent.sender, in: &step)
        }
        for record in reply.newer.prefix(sent.records.count + sent.renewals.count) {
            switch mergeAndPassOn(record, from: sent.sender, in: &step) {
            case .taken:
                step.journal.statistics.conflicts += 1
                noteTaken(record.key, from: peer, in: &step)
            case .stale: cluster.resend(record.key, to: peer, at: step.now)
            case .same, .refused: break
            }
        }
    }

    // MARK: Requests of peers

    mutating func take(_ changes: Changes, in step: inout Step) -> ChangesReply {
        var (reply, size) = (ChangesReply(), 0)
        (reply.refused, reply.isStuttering) = (changes.unreadable, pauses.isStuttering)
        cluster.describeLinks(in: &reply, at: step.now)
        if !checks.isEmpty { reply.missed = cluster.missedAddresses }
        reply.past = past(in: step)
        let bytesMax = settings.cluster.replyBytesMax
        // Anti-entropy finds what the response has no room for.
        func sendBack(_ record: Record) {
            if size >= bytesMax { return }
            reply.newer.append(record)
            size += record.sizeEstimate
        }
        step.journal.statistics.recordsReceived += changes.records.count
        step.journal.statistics.renewalsReceived += changes.renewals.count
        for record in changes.records {
            switch mergeAndPassOn(record, from: changes.sender, in: &step) {
            case .taken, .same: break
            case .stale(let newer): sendBack(newer)
            case .refused: reply.refused.append(record.key)
            }
        }
        for (index, renewal) in changes.renewals.enumerated() {
            if let digest = renewal.digest {
                if let slot = registry.find(digest: digest) {
                    _ = take(renewal, of: slot, in: changes, in: &step)
                } else {
                    reply.wanted.append(UInt32(index))
                }
                continue
            }
            let key = changes.bytes.span.extracting(renewal.key.range)
            guard let slot = registry.find(key) else {
                let rejected = rejectRemoved(
                    InstanceKey(packed: key.copied), version: renewal.version,
                    heartbeatAge: renewal.age, in: step)
                if case .stale(let removal)? = rejected { sendBack(removal) }
                if case nil = rejected { reply.wanted.append(UInt32(index)) }
                continue
            }
            let version = registry[slot].version
            if version != renewal.version {
                if version < renewal.version { reply.wanted.append(UInt32(index)) }
                if version > renewal.version { sendBack(records.record(at: slot, step.now)) }
                guard hasHealthWork, isSameWrite(version, renewal.version) else {
                    continue
                }
            }
            if let age = take(renewal, of: slot, in: changes, in: &step) {
                reply.heard.append(ChangesReply.Heard(renewal: UInt32(index), age: age))
            }
            // Only the record has the heartbeats of TTL checks that are renewed one by one.
            if renewal.age >= Changes.Renewal.ageMax, version == renewal.version,
                !leases.heartbeats.checkAges(of: slot, at: step.now).isEmpty
            {
                sendBack(records.record(at: slot, step.now))
            }
        }
        return reply
    }

    /// An overdue renewal is a query, and gets the age of a later heartbeat if there is one. It
    /// renews nothing: nodes that query each other would keep dead instances alive.
    @inline(__always)
    private mutating func take(
        _ renewal: Changes.Renewal, of slot: Slot, in changes: borrowing Changes,
        in step: inout Step
    ) -> TimeSpan? {
        let overdueAfter = leases.overdueAfter(of: slot)
        guard renewal.age < min(overdueAfter, Changes.Renewal.ageMax) else {
            if leases.heartbeats.isPresumed(slot) { return nil }
            let last = leases.heartbeats[slot]
            // A heartbeat looks later with each hop that it travels, which would prolong a TTL.
            let age =
                renewal.age < Changes.Renewal.ageMax
                ? last.age(at: step.now) : step.now - max(last.called, .longAgo)
            return age < overdueAfter ? age : nil
        }
        let source: LastHeartbeat.Source = changes.endsCrashReports ? .peer : .olderPeer
        noteHeartbeat(of: slot, by: source, age: renewal.age, from: changes.sender, in: &step)
        if !successors.isIdle { findPredecessors(of: slot, in: &step) }
        return nil
    }
}

extension Changes {
    fileprivate var sender: Sender { isSameZone ? .ownZone : .otherZone }
}
