/// Calls to peers, and what follows when a call gets a response or fails. A peer becomes
/// unreachable when one call fails, and is tried again after `PeerLink.retryDelay`.
extension Cluster {
    /// What the result of a call has shown of its peer.
    struct Contact {
        let peer: PeerIndex
        var transition: Peer.Transition?
        /// Whether the peer has taken the call, so that `conclude` must follow.
        var hasResponded = false
        /// Whether nothing that was under way to the peer will get a response.
        var isGivenUp = false
    }

    /// The part of a response that the cluster leaves to the `Node`.
    enum Response {
        case changes(ChangesReply, to: Changes)
        case checkResponses([IndirectCheckResponse])
        case zoneResults(ZoneResultPage)
        /// For `finishSync`.
        case sync(SyncRequest, ExchangeReply)
    }

    mutating func call(
        _ peer: Int, _ exchange: Exchange, extraTime: TimeSpan = .zero, in step: inout Step
    ) -> PeerLink.Flight {
        peers[peer].statistics.calls += 1
        var call = PeerCall(
            id: nextCall(), address: peers[peer].address, exchange: exchange,
            timeout: peers[peer].link.patience(settings) + extraTime)
        call.isCompressed = isDistant(peer)
        step.effects.append(.call(call))
        return PeerLink.Flight(call: call.id, sent: step.now)
    }

    /// Returns the number of a call whose result says nothing of the peer; nil if the peer has
    /// left.
    mutating func ask(_ address: String, _ query: Exchange, in step: inout Step) -> UInt64? {
        others.first { peers[$0].address == address }.map { call($0, query, in: &step).call }
    }

    func messageBytes(to peer: PeerIndex) -> Int { peers[peer.index].link.batchBytes(settings) }

    /// Indirect checks give way to a backlog. They keep the smallest window, because they decide on
    /// traffic.
    func checkRequestBytes(to peer: PeerIndex, at now: Instant) -> Int {
        let isBusy = isDistant(peer.index) && isLinkBusy(to: peer.index, at: now)
        return min(messageBytes(to: peer), isBusy ? PeerLink.windowMin : .max)
    }

    /// One message about checks is under way to a peer at a time.
    mutating func mayAskToCheck(at peer: PeerIndex) -> Bool {
        peers[peer.index].checkRequest == nil
    }

    mutating func askToCheck(
        _ message: Exchange, size: Int, at peer: PeerIndex, in step: inout Step
    ) {
        let flight = call(peer.index, message, in: &step)
        peers[peer.index].checkRequest = (flight, size)
    }

    mutating func noteDelivery(
        of size: Int, by flight: PeerLink.Flight, to peer: Int, at now: Instant
    ) {
        let windowMax = settings.batchBytesMax * (isDistant(peer) ? PeerLink.flightsMax : 1)
        peers[peer].link.noteDelivery(of: size, by: flight, windowMax: windowMax, at: now)
    }

    /// The peer has closed an idle connection. It may be gone, so it is called at once.
    mutating func noteHangUp(by address: String, at now: Instant) {
        for peer in peers.indices where peers[peer].address == address {
            peers[peer].hungUp(at: now)
        }
    }

    /// Updates the state of the peer. Nil if the result is not awaited any more.
    mutating func receive(
        _ reply: PeerReply, to call: UInt64, _ registry: Registry, in step: inout Step
    ) -> Contact? {
        guard let peer = peers.firstIndex(where: { $0.awaits(call) }) else {
            if case .answered = reply.outcome { noteLateResponse(to: call, at: step.now) }
            return nil
        }
        var contact = Contact(peer: PeerIndex(index: peer))
        func giveUp(_ reason: String, as objection: Peer.Objection? = nil) {
            // Partly random, so that nodes that have lost the same peer do not all call it at once.
            let delay = step.random.jittered(peers[peer].link.retryDelay(settings), downTo: 50)
            let nextTry = step.now.addingSaturated(delay)
            contact.transition =
                if let objection {
                    peers[peer].refusedAll(objection, nextTry: nextTry, at: step.now)
                } else {
                    peers[peer].failed(nextTry: nextTry)
                }
            contact.isGivenUp = true
            abandonCalls(to: peer, contact.transition, reason, registry, in: &step)
        }
        switch reply.outcome {
        // Perhaps the response was only too large. Other calls show whether the peer is reachable.
        case .failed where peers[peer].round?.awaits(call) == true:
            peers[peer].statistics.callsFailed += 1
            retryPage(of: call, with: peer, at: step.now)
        case .failed(let reason): giveUp(reason)
        case .notAdmitted(let reason) where reply.node != id: giveUp(reason, as: .notAdmitted)
        case .refused(let reason) where reply.node != id && peers[peer].hasNoContent(call):
            giveUp(reason, as: .notUnderstood)
        case .notAdmitted, .refused, .answered:
            takeTime(reply.wall, of: peer, in: &step)
            takeLinkStatus(of: reply, by: peer, registry, in: &step)
            let wasSteady = peers[peer].link.isSteady
            contact.transition = peers[peer].answered(as: reply.node, own: id, at: step.now)
            if peers[peer].link.isSteady != wasSteady { chooseTargets(registry, in: &step) }
            contact.hasResponded = true
            follow(contact.transition, of: peer, "", registry, in: &step)
        }
        return contact
    }

    private mutating func takeTime(_ wall: WallTime?, of peer: Int, in step: inout Step) {
        // Only a node in service tells the time: a waiting node's clock may be wrong since boot.
        guard let wall, hasStarted else { return }
        let offset = wall - WallTime(step.now.nanoseconds)
        let change = offset.subtractingSaturated(peers[peer].clockOffset ?? .min)
        peers[peer].clockOffset = offset
        let isJump = change.magnitude > .minute
        // Each node that comes or returns may turn the majority.
        guard clock.isUnsettled || isJump || !peers[peer].isReachable else { return }
        let offsets = others.filter { peers[$0].isReachable || $0 == peer }
            .compactMap { peers[$0].clockOffset }
        if clock.settle(offsets, isStarting: startupSync.isRunning) {
            step.log(.clockCorrected(by: clock.correction))
        }
    }

    private mutating func takeLinkStatus(
        of reply: PeerReply, by peer: Int, _ registry: Registry, in step: inout Step
    ) {
        guard case .answered(let answer) = reply.outcome else { return }
        if let past = answer.past, reply.node != id { peers[peer].past = past }
        // A bilibili node may have taken the place of another node. The transition that follows
        // chooses the targets anew.
        guard reply.node != nil else { return peers[peer].linkStatus = nil }
        guard case .changes(let changes) = answer else { return }
        let before = peers[peer].linkStatus
        peers[peer].linkStatus = Peer.LinkStatus(
            time: step.now, cannotReachThisNode: changes.missed.contains(address),
            unreachableZones: changes.unreachableZones, unsteady: changes.unsteady,
            isStuttering: changes.isStuttering, backlogZones: changes.backlogZones)
        if changes.unsteady != before?.unsteady ?? []
            || changes.isStuttering != before?.isStuttering ?? false
        {
            chooseTargets(registry, in: &step)
        }
    }

    /// Ends the batch or the request that the peer has responded to.
    mutating func conclude(
        _ call: UInt64, to index: PeerIndex, _ outcome: PeerReply.Outcome, _ registry: Registry,
        in step: inout Step
    ) -> Response? {
        let peer = index.index
        if let position = peers[peer].batches.firstIndex(where: { $0.flight.call == call }) {
            let batch = peers[peer].batches.remove(at: position)
            return conclude(batch, to: peer, outcome, registry, in: &step)
        }
        if let (flight, size) = peers[peer].checkRequest, flight.call == call {
            peers[peer].checkRequest = nil
            if size == 0, case .answered(.zoneResults(let page)) = outcome {
                let size = page.zoneResults.reduce(0) { $0 + $1.sizeEstimate }
                if size > 0 { noteDelivery(of: size, by: flight, to: peer, at: step.now) }
                return .zoneResults(page)
            }
            if size > 0 { noteDelivery(of: size, by: flight, to: peer, at: step.now) }
            guard case .answered(.checkResponses(let all)) = outcome else {
                return .checkResponses([])
            }
            return .checkResponses(all)
        }
        if let page = peers[peer].round?.takePage(of: call) {
            conclude(page, to: peer, outcome, registry, in: &step)
        } else if let request = peers[peer].sync, request.flight.call == call {
            peers[peer].sync = nil
            if peers[peer].state != .thisNode, case .answered(let reply) = outcome {
                return .sync(request, reply)
            }
            stopWaiting(for: peer, at: step.now)
        }
        return nil
    }

    private mutating func conclude(
        _ batch: InFlightBatch, to peer: Int, _ outcome: PeerReply.Outcome, _ registry: Registry,
        in step: inout Step
    ) -> Response? {
        if let reason = batch.rejection {
            drop(batch, at: peer, reason, registry, in: &step)
        } else if case .answered(.changes(let reply)) = outcome {
            noteDelivery(of: batch.size, by: batch.flight, to: peer, at: step.now)
            finish(batch, at: peer, reply, registry, in: &step)
            return .changes(reply, to: batch.changes)
        } else if case .refused(let reason) = outcome {
            var batch = batch
            let ping = Changes(isSameZone: batch.changes.isSameZone)
            (batch.rejection, batch.flight) = (reason, call(peer, .changes(ping), in: &step))
            peers[peer].batches.append(batch)
        } else {
            drop(batch, at: peer, "an unexpected answer", registry, in: &step)
        }
        return nil
    }

    /// Called when a call has shown that the peer is unreachable. Its batches go back into its
    /// outbox, and neither clients nor the startup sync wait for it any more.
    private mutating func abandonCalls(
        to peer: Int, _ transition: Peer.Transition?, _ reason: String, _ registry: Registry,
        in step: inout Step
    ) {
        peers[peer].statistics.callsFailed += 1
        peers[peer].statistics.divergent = 0
        (peers[peer].sync, peers[peer].checkRequest) = (nil, nil)
        // Another announced node may take the place of an address that has never responded.
        if refusedCount > 0, peers[peer].state == .unknown { areMembersStale = true }
        requeueBatches(of: peer, registry, in: &step)
        // Clients wait only for reachable peers, so later failures find no waiting client.
        if transition != nil { acknowledge(peers[peer].outbox.releaseWaiting(), in: &step) }
        follow(transition, of: peer, reason, registry, in: &step)
        stopWaiting(for: peer, at: step.now)
    }

    /// Acts on a change of the peer's state.
    private mutating func follow(
        _ transition: Peer.Transition?, of peer: Int, _ reason: String, _ registry: Registry,
        in step: inout Step
    ) {
        guard let transition else { return }
        let (address, zone) = (peers[peer].address, peers[peer].zone)
        chooseTargets(registry, in: &step)
        switch transition {
        case .found: step.log(.peerFound(address, zone: zone))
        case .recovered: step.log(.peerRecovered(address, zone: zone))
        case .lost: step.log(.peerLost(address, zone: zone, reason: reason))
        case .refusing(.notAdmitted): step.log(.notAdmitted(address, zone: zone, reason: reason))
        case .refusing(.notUnderstood):
            step.log(.notUnderstood(address, zone: zone, reason: reason))
        // The round was begun with another process. The new one may not know everything yet.
        case .restarted, .recognisedItself:
            if peers[peer].round != nil { abortRound(with: peer, at: step.now) }
        }
        // The peer may have missed something. After a restart it begins a round by itself. And
        // behind a load balancer every response may look like a restart, so rounds would never end.
        if peers[peer].isReachable, transition != .restarted { peers[peer].syncSoon(at: step.now) }
    }
}
