/// Calls to other nodes, and what follows when a call is answered or fails. A peer becomes
/// unreachable when one call fails, and is tried again after `Peer.retryDelay`.
extension Node {
    /// Returns the number of the call.
    mutating func call(_ peer: Int, _ exchange: Exchange) -> UInt64 {
        let id = cluster.nextCall()
        cluster.peers[peer].statistics.calls += 1
        effects.append(
            .call(
                PeerCall(
                    id: id, address: cluster.peers[peer].address, exchange: exchange,
                    timeout: timeout(of: exchange))))
        return id
    }

    private func timeout(of exchange: Exchange) -> Int64 {
        switch exchange {
        case .changes, .compare, .events, .inquiries: cluster.settings.callTimeout
        case .entries: cluster.settings.entriesTimeout
        }
    }

    mutating func peerReplied(_ call: UInt64, _ reply: PeerReply, at now: Moment) {
        if surveyed(call, reply, at: now) { return }
        guard let peer = cluster.peer(awaiting: call) else { return }
        hearTime(reply.wall, of: peer, at: now)
        switch reply.outcome {
        // Perhaps the answer was only too large. Other calls show whether the peer is reachable.
        case .failed where isComparing(with: peer, by: call):
            cluster.peers[peer].question = nil
            cluster.peers[peer].comparison = nil
            cluster.peers[peer].statistics.callsFailed += 1
            resumeLearning(at: now.monotonic)
        case .failed(let reason):
            let transition = cluster.peers[peer].failed(nextTry: nextTry(of: peer, at: now))
            giveUp(peer, transition, reason, at: now)
        case .notAdmitted(let reason) where reply.node != cluster.id:
            refusedAll(by: peer, .notAdmitted, reason, at: now)
        case .refused(let reason) where reply.node != cluster.id && hasNoContent(call, to: peer):
            refusedAll(by: peer, .notUnderstood, reason, at: now)
        case .notAdmitted, .refused, .answered:
            noteVersion(of: reply, by: peer, at: now)
            let transition = cluster.peers[peer].answered(
                as: reply.node, own: cluster.id, at: now.monotonic)
            follow(transition, of: peer, "", at: now)
            if hasHealthWork { noteOlderPeers() }
            if cluster.peers[peer].isGoNode { beginMarkingDrains(at: now) }
            conclude(call, to: peer, reply.outcome, at: now)
        }
    }

    /// Whether the call is a ping or a digest, in which a peer can find nothing to object to.
    private func hasNoContent(_ call: UInt64, to peer: Int) -> Bool {
        if let question = cluster.peers[peer].question, question.call == call {
            return question.kind != .entries
        }
        return cluster.peers[peer].delivery.map { $0.call == call && $0.refusal != nil } == true
    }

    private mutating func noteVersion(of reply: PeerReply, by peer: Int, at now: Moment) {
        guard case .answered = reply.outcome, reply.node != nil else { return }
        cluster.peers[peer].capabilities = reply.version == .v1 ? [] : reply.capabilities
        if case .answered(.changes(let changes)) = reply.outcome {
            cluster.peers[peer].missesThisNode = changes.missed.contains(self.address)
            cluster.peers[peer].lastChangesReply = now.monotonic
        }
        let address = cluster.peers[peer].address
        if reply.version.rawValue < cluster.peers[peer].version.rawValue,
            limitNotes.admits("version of \(address)", at: now.monotonic)
        {
            effects.append(.note(.earlierVersion(address, reply.version)))
        }
        if exchange(&cluster.peers[peer].version, with: reply.version) != reply.version {
            chooseTargets(at: now.monotonic)
        }
    }

    private mutating func refusedAll(
        by peer: Int, _ objection: Peer.Objection, _ reason: String, at now: Moment
    ) {
        let transition = cluster.peers[peer].refusedAll(
            objection, nextTry: nextTry(of: peer, at: now), at: now.monotonic)
        giveUp(peer, transition, reason, at: now)
    }

    private func isComparing(with peer: Int, by call: UInt64) -> Bool {
        guard let question = cluster.peers[peer].question, question.call == call,
            case .entries = question.kind
        else { return false }
        return true
    }

    /// Ends the delivery or the question that the peer has answered.
    private mutating func conclude(
        _ call: UInt64, to peer: Int, _ outcome: PeerReply.Outcome, at now: Moment
    ) {
        if let delivery = cluster.peers[peer].delivery, delivery.call == call {
            cluster.peers[peer].delivery = nil
            if let reason = delivery.refusal {
                refusedDelivery(delivery, by: peer, reason, at: now)
            } else if case .answered(.changes(let reply)) = outcome {
                delivered(delivery, to: peer, reply, at: now)
            } else if case .refused(let reason) = outcome {
                var held = delivery
                held.refusal = reason
                held.call = self.call(peer, .changes(Changes(isSameZone: held.changes.isSameZone)))
                cluster.peers[peer].delivery = held
            } else {
                refusedDelivery(delivery, by: peer, "an unexpected answer", at: now)
            }
        } else if let flight = cluster.peers[peer].inquiries.flight, flight.call == call {
            cluster.peers[peer].inquiries.flight = nil
            if case .answered(.testimonies(let testimonies)) = outcome {
                take(testimonies, to: flight, from: peer, at: now)
            }
        } else if let question = cluster.peers[peer].question, question.call == call {
            cluster.peers[peer].question = nil
            if cluster.peers[peer].state == .thisNode {
                stopWaiting(for: peer, at: now.monotonic)
            } else if case .answered(let reply) = outcome {
                answered(question, by: peer, reply, at: now)
            } else {
                stopWaiting(for: peer, at: now.monotonic)
            }
        }
    }

    /// The time of the next attempt to reach a peer, monotonic. It is partly random, so that nodes
    /// that have lost the same peer do not all call it at once.
    private mutating func nextTry(of peer: Int, at now: Moment) -> Int64 {
        let delay = cluster.peers[peer].retryDelay(cluster.settings)
        return now.monotonic.addingSaturated(cluster.random.jittered(delay, downTo: 50))
    }

    /// Called when a call has shown that the peer is unreachable. Changes that the peer has not
    /// acknowledged go back into its outbox. Neither clients nor this node's start wait for the
    /// peer any more.
    private mutating func giveUp(
        _ peer: Int, _ transition: Peer.Transition?, _ reason: String, at now: Moment
    ) {
        cluster.peers[peer].statistics.callsFailed += 1
        cluster.peers[peer].statistics.divergent = 0
        cluster.peers[peer].question = nil
        cluster.peers[peer].inquiries = InquiryQueue()
        // Another announced node may take the place of an address that has never answered.
        if cluster.membersRefused > 0, cluster.peers[peer].state == .unknown {
            cluster.areMembersStale = true
        }
        takeBackDelivery(from: peer, at: now.monotonic)
        // Clients wait only for reachable peers, so later failures find no waiting client.
        if transition != nil {
            acknowledge(cluster.peers[peer].outbox.releaseWaiting())
        }
        follow(transition, of: peer, reason, at: now)
        stopWaiting(for: peer, at: now.monotonic)
    }

    /// Acts on a change of the peer's state.
    private mutating func follow(
        _ transition: Peer.Transition?, of index: Int, _ reason: String, at now: Moment
    ) {
        guard let transition else { return }
        let (address, zone) = (cluster.peers[index].address, cluster.peers[index].zone)
        chooseTargets(at: now.monotonic)
        noteRosterChange(at: now.monotonic)
        if transition == .found || transition == .recovered, !isJoining {
            leases.lastReunion = now.monotonic
        }
        switch transition {
        case .found: effects.append(.note(.peerFound(address, zone: zone)))
        case .recovered: effects.append(.note(.peerRecovered(address, zone: zone)))
        case .lost: effects.append(.note(.peerLost(address, zone: zone, reason: reason)))
        case .refusing(.notAdmitted):
            effects.append(.note(.notAdmitted(address, zone: zone, reason: reason)))
        case .refusing(.notUnderstood):
            effects.append(.note(.notUnderstood(address, zone: zone, reason: reason)))
        // The comparison was begun with another process. The new one may not know everything yet.
        case .restarted, .recognisedItself: cluster.peers[index].comparison = nil
        }
        // The peer may have missed something. After a restart it asks by itself. And behind a load
        // balancer every answer may look like a restart, so the questions would never end.
        if cluster.peers[index].isReachable, transition != .restarted {
            cluster.peers[index].askSoon(at: now.monotonic)
        }
    }
}

extension Peer {
    /// How long after a failure the peer is tried again: `retryDelay`, then twice as long each
    /// time, up to `retryDelayMax`. To be called before `failures` counts the failure.
    func retryDelay(_ settings: ClusterSettings) -> Int64 {
        min(settings.retryDelay << Int64(min(failures, 10)), settings.retryDelayMax)
    }
}
