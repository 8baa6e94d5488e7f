/// Sends another zone an app's recent registrations before an operator action about that app.
///
/// The node that has accepted the action also sends the registrations of other nodes, because it
/// cannot see their outboxes. So does a node from which a zone wants the action as a repair. The
/// relay of each zone keeps that zone's `ActionGate`.
extension Cluster {
    /// A node reports a backlog once its writes have waited for a second.
    private static let reportingTime = 2 * TimeSpan.second

    // MARK: Registrations

    /// `origin`: as in the record; empty for a client of this node.
    mutating func noteRegistration(of key: InstanceKey, origin: [UInt8] = [], at now: Instant) {
        let source =
            origin.isEmpty ? nil : peers.first { origin.elementsEqual($0.address.utf8) }?.zone
        for relay in peers.indices where isGated(relay) && peers[relay].zone != source {
            peers[relay].gate.note(key, countMax: settings.outboxMax, at: now)
        }
    }

    /// Called when a client has changed an instance that stays. An instance that is put into
    /// traffic counts as a registration. `mayWait`: false for a failure, which is no operator
    /// action.
    mutating func noteUpdate(
        of key: InstanceKey, mayWait: Bool = true, _ registry: Registry, at now: Instant
    ) {
        if registry.instance(key)?.ownStatus == .up { return noteRegistration(of: key, at: now) }
        if mayWait { holdBack(key, registry, at: now) }
    }

    private func isGated(_ peer: Int) -> Bool { peers[peer].target == .relay && isDistant(peer) }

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

    /// If the record is an action, holds it back from each zone that may lack a registration of its
    /// app. Returns these zones. `waiting`: as in `Outbox.Write`.
    @discardableResult
    mutating func holdBack(
        _ key: InstanceKey, waiting: [UInt64] = [], _ registry: Registry, at now: Instant
    ) -> [String] {
        guard registry.isAction(key) else { return [] }
        let action = ActionGate.Action(key: key, waiting: waiting)
        return peers.indices.filter { isGated($0) && hold(action, at: $0, now: now) }
            .map { peers[$0].zone }
    }

    /// Called for a record that the zone has asked for. Returns whether the gate of the zone sends
    /// the record instead. A zone that this node cannot call would wait for ever.
    mutating func divert(
        _ key: InstanceKey, for zone: String, _ registry: Registry, at now: Instant
    )
        -> Bool
    {
        guard let relay = peers.indices.first(where: { isGated($0) && peers[$0].zone == zone }),
            peers[relay].isReachable, peers[relay].gate.count > 0, registry.isAction(key)
        else { return false }
        return peers[relay].gate.holds(key)
            || hold(.init(key: key, waiting: []), at: relay, now: now)
    }

    /// The same for a zone that is not known.
    mutating func divertForOtherZones(_ key: InstanceKey, _ registry: Registry, at now: Instant)
        -> Bool
    {
        guard registry.isAction(key) else { return false }
        return peers.indices.filter(isGated).count {
            divert(key, for: peers[$0].zone, registry, at: now)
        } > 0
    }

    private mutating func hold(_ action: ActionGate.Action, at relay: Int, now: Instant) -> Bool {
        guard let output = peers[relay].gate.hold(action, countMax: settings.outboxMax) else {
            return false
        }
        queue(output, at: relay, now: now)
        return true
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

extension Registry {
    /// Whether the record is an operator action that may take instances of one app out. The end of
    /// an action, a failure and a deregistration are none.
    func isAction(_ key: InstanceKey) -> Bool {
        guard key.isRule else {
            return instance(key).map { $0.ownStatus == .waiting && !$0.isCritical } ?? false
        }
        return traffic.rules[key]?.isOn == true
            && (key.isDrain || OperatorRule.Subject(key)?.app != nil)
    }
}
