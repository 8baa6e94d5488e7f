/// Sends another zone an app's recent registrations before an operator action about that app.
///
/// The node that has accepted the action also sends the registrations of other nodes, because it
/// cannot see their outboxes. The relay of each zone keeps that zone's `ActionGate`.
extension Cluster {
    /// A node reports a backlog once its writes have waited for a second.
    private static let reportingTime = 2 * TimeSpan.second

    // MARK: Registrations

    /// `origin`: as in the record; empty for a client of this node.
    mutating func noteRegistration(of key: InstanceKey, origin: [UInt8] = [], at now: Instant) {
        for relay in peers.indices where peers[relay].target == .relay && isDistant(relay) {
            let isFromThere = peers.indices.contains {
                origin.elementsEqual(peers[$0].address.utf8) && peers[$0].zone == peers[relay].zone
            }
            if !isFromThere { peers[relay].gate.note(key, countMax: settings.outboxMax, at: now) }
        }
    }

    /// Called with each response of a peer.
    mutating func forgetDeliveredRegistrations(at now: Instant) {
        for relay in peers.indices where peers[relay].gate.registrationCount > 0 {
            if hasDelivered(to: relay, before: peers[relay].gate.boundary, at: now) {
                peers[relay].gate.forgetOlder(at: now)
            }
        }
    }

    /// Whether no node is known to hold a write from before `time` for the zone of the relay.
    private func hasDelivered(to relay: Int, before time: Instant, at now: Instant) -> Bool {
        let (there, reported) = (peers[relay].zone, time + Self.reportingTime)
        guard now >= reported, peers[relay].outbox.nextSince ?? .max > time else { return false }
        let isClearElsewhere = peers.allSatisfy { peer in
            guard peer.zone != there, let outlook = peer.outlook else { return true }
            return !outlook.backlogZones.contains(there) && !outlook.missedZones.contains(there)
                && (peer.target != .ownZone || outlook.time >= reported)
        }
        return isClearElsewhere
            && peers[relay].batches.allSatisfy { $0.writes.allSatisfy { $0.write.since > time } }
    }

    // MARK: Actions

    /// Holds the action back from each zone that may lack a registration of its app, and returns
    /// these zones. `waiting`: as in `Outbox.Write`.
    @discardableResult
    mutating func holdBack(_ key: InstanceKey, waiting: [UInt64] = [], at now: Instant) -> [String]
    {
        var zones: [String] = []
        for relay in peers.indices where peers[relay].target == .relay && isDistant(relay) {
            let action = ActionGate.Action(key: key, waiting: waiting)
            guard let output = peers[relay].gate.hold(action, countMax: settings.outboxMax) else {
                continue
            }
            queue(output, at: relay, now: now)
            zones.append(peers[relay].zone)
        }
        return zones
    }

    /// The gate of a zone; nil if it holds no action.
    func gate(of zone: String) -> ActionGate? {
        let relay = peers.indices.first { peers[$0].gate.actionCount > 0 && peers[$0].zone == zone }
        return relay.map { peers[$0].gate }
    }

    /// Called when the peer has these records, or will not get them from the outbox.
    mutating func settle(_ keys: some Sequence<InstanceKey>, at peer: Int, now: Instant) {
        guard peers[peer].gate.actionCount > 0 else { return }
        queue(peers[peer].gate.settle(keys), at: peer, now: now)
    }

    /// Called when an overflow has dropped writes.
    mutating func settleDroppedPrerequisites(at peer: Int, now: Instant) {
        let underWay = Set(peers[peer].batches.flatMap(\.writes).map(\.key))
        let dropped = peers[peer].gate.outstanding.filter {
            !peers[peer].outbox.holds($0) && !underWay.contains($0)
        }
        settle(dropped, at: peer, now: now)
    }

    /// Called when the peer stops being the relay of its zone. `heir`: the new relay.
    mutating func handOverGate(of peer: Int, to heir: Int?, at now: Instant) {
        let gate = exchange(&peers[peer].gate, with: ActionGate())
        if let heir, peers[heir].target == .relay, peers[heir].gate.count == 0 {
            return peers[heir].gate = gate
        }
        queue(ActionGate.Output(actions: gate.actions), at: peer, now: now)
    }

    private mutating func queue(_ output: ActionGate.Output, at relay: Int, now: Instant) {
        for key in output.prerequisites {
            peers[relay].outbox.append(key, as: .prerequisite, since: now)
        }
        for action in output.actions {
            for peer in recipients(of: action.key) where peers[peer].zone == peers[relay].zone {
                peers[peer].outbox.append(
                    action.key, as: action.key.isRule ? .rule : .withdrawal,
                    waiting: peers[peer].isReachable ? action.waiting : [], since: now)
            }
        }
    }
}
