/// Calls to peers, and what follows when a call gets a response or fails. A peer becomes
/// unreachable when one call fails, and is tried again after `Peer.retryDelay`.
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

    /// The part of a response that the cluster leaves to its owner.
    enum Response {
        case changes(ChangesReply, to: Changes)
        case testimonies([Testimony])
        /// For `advanceRound`.
        case sync(SyncRequest.Kind, ExchangeReply)
    }

    /// Returns the number of the call.
    mutating func call(_ peer: Int, _ exchange: Exchange, in step: inout Step) -> UInt64 {
        let id = nextCall()
        peers[peer].statistics.calls += 1
        let timeout =
            switch exchange {
            case .changes, .compare, .events, .history, .consumers, .inquiries: settings.callTimeout
            case .entries: settings.entriesTimeout
            }
        step.effects.append(
            .call(
                PeerCall(id: id, address: peers[peer].address, exchange: exchange, timeout: timeout)
            ))
        return id
    }

    mutating func send(_ inquiries: [Inquiry], to peer: PeerIndex, in step: inout Step) {
        peers[peer.index].inquiryCall = call(peer.index, .inquiries(inquiries), in: &step)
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
        guard let peer = peers.firstIndex(where: { $0.awaits(call) }) else { return nil }
        var contact = Contact(peer: PeerIndex(index: peer))
        takeTime(reply.wall, of: peer, in: &step)
        func giveUp(_ reason: String, as objection: Peer.Objection? = nil) {
            // Partly random, so that nodes that have lost the same peer do not all call it at once.
            let delay = step.random.jittered(peers[peer].retryDelay(settings), downTo: 50)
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
        case .failed where peers[peer].sync == SyncRequest(call: call, kind: .entries):
            (peers[peer].sync, peers[peer].round) = (nil, nil)
            peers[peer].statistics.callsFailed += 1
            resumeBootstrap(at: step.now)
        case .failed(let reason): giveUp(reason)
        case .notAdmitted(let reason) where reply.node != id: giveUp(reason, as: .notAdmitted)
        case .refused(let reason) where reply.node != id && peers[peer].hasNoContent(call):
            giveUp(reason, as: .notUnderstood)
        case .notAdmitted, .refused, .answered:
            takeVersion(of: reply, by: peer, registry, in: &step)
            contact.transition = peers[peer].answered(as: reply.node, own: id, at: step.now)
            contact.hasResponded = true
            follow(contact.transition, of: peer, "", registry, in: &step)
        }
        return contact
    }

    private mutating func takeTime(_ wall: WallTime?, of peer: Int, in step: inout Step) {
        guard let wall else { return }
        let offset = wall - WallTime(step.now.nanoseconds)
        let change = offset.subtractingSaturated(peers[peer].clockOffset ?? .min)
        peers[peer].clockOffset = offset
        let isJump = change.magnitude > .minute
        // Each node that comes or returns may turn the majority.
        guard clock.isUnsettled || isJump || !peers[peer].isReachable else { return }
        let offsets = others.filter { peers[$0].isReachable || $0 == peer }
            .compactMap { peers[$0].clockOffset }
        if clock.settle(offsets, isStarting: bootstrap.isRunning) {
            step.log(.clockCorrected(by: clock.correction))
        }
    }

    private mutating func takeVersion(
        of reply: PeerReply, by peer: Int, _ registry: Registry, in step: inout Step
    ) {
        guard case .answered = reply.outcome else { return }
        let before = (peers[peer].version, peers[peer].capabilities)
        // A bilibili node may have taken the place of another node. The transition that follows
        // chooses the targets anew.
        guard reply.node != nil else { return peers[peer].forgetRelease() }
        peers[peer].capabilities = reply.version == .v1 ? [] : reply.capabilities
        if case .answered(.changes(let changes)) = reply.outcome {
            peers[peer].missesThisNode = changes.missed.contains(address)
            peers[peer].missedZones = changes.missedZones
            peers[peer].lastChangesReply = step.now
        }
        if reply.version.rawValue < peers[peer].version.rawValue {
            let address = peers[peer].address
            step.log(.earlierVersion(address, reply.version), throttledAs: "version of \(address)")
        }
        peers[peer].version = reply.version
        if before != (reply.version, peers[peer].capabilities) {
            chooseTargets(registry, in: &step)
        }
    }

    /// Ends the batch or the request that the peer has responded to.
    mutating func conclude(
        _ call: UInt64, to index: PeerIndex, _ outcome: PeerReply.Outcome, _ registry: Registry,
        in step: inout Step
    ) -> Response? {
        let peer = index.index
        if peers[peer].batch?.call == call, var batch = peers[peer].batch.take() {
            if let reason = batch.rejection {
                drop(batch, at: peer, reason, registry, in: &step)
            } else if case .answered(.changes(let reply)) = outcome {
                finish(batch, at: peer, reply, registry, in: &step)
                return .changes(reply, to: batch.changes)
            } else if case .refused(let reason) = outcome {
                let ping = Changes(isSameZone: batch.changes.isSameZone)
                (batch.rejection, batch.call) = (reason, self.call(peer, .changes(ping), in: &step))
                peers[peer].batch = batch
            } else {
                drop(batch, at: peer, "an unexpected answer", registry, in: &step)
            }
        } else if peers[peer].inquiryCall == call {
            peers[peer].inquiryCall = nil
            guard case .answered(.testimonies(let all)) = outcome else { return .testimonies([]) }
            return .testimonies(all)
        } else if let request = peers[peer].sync, request.call == call {
            peers[peer].sync = nil
            if peers[peer].state != .thisNode, case .answered(let reply) = outcome {
                return .sync(request.kind, reply)
            }
            stopWaiting(for: peer, at: step.now)
        }
        return nil
    }

    /// Called when a call has shown that the peer is unreachable. Its batch goes back into its
    /// outbox, and neither clients nor the bootstrap wait for it any more.
    private mutating func abandonCalls(
        to peer: Int, _ transition: Peer.Transition?, _ reason: String, _ registry: Registry,
        in step: inout Step
    ) {
        peers[peer].statistics.callsFailed += 1
        peers[peer].statistics.divergent = 0
        (peers[peer].sync, peers[peer].inquiryCall) = (nil, nil)
        // Another announced node may take the place of an address that has never responded.
        if refusedCount > 0, peers[peer].state == .unknown { areMembersStale = true }
        requeueBatch(of: peer, registry, in: &step)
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
        case .restarted, .recognisedItself: peers[peer].round = nil
        }
        // The peer may have missed something. After a restart it begins a round by itself. And
        // behind a load balancer every response may look like a restart, so rounds would never end.
        if peers[peer].isReachable, transition != .restarted { peers[peer].syncSoon(at: step.now) }
    }
}
