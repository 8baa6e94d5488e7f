import DiscoveryCore

/// A write while its node takes it.
struct Writing {
    let number: Int
    let kind: SourceWrite.Kind
    let key: InstanceKey
    /// What the node held before.
    let before: Instance?
    let wall: WallTime
    let host: Host
    let peers: [PeerReport]
    let holders: [Int]
}

/// Keeps account of what clients wrote, and of what was acknowledged.
extension World {
    /// The node has taken the write. `after`: the instance that it holds now.
    func written(_ after: Instance?) {
        guard let writing else { return }
        self.writing = nil
        let version: RecordVersion
        let signature: UInt64
        switch writing.kind {
        case .register, .set:
            guard let after, after.version != writing.before?.version else {
                // The node has refused the write. An update may also be queued for a later step:
                // then its version is unknown.
                if writing.kind == .set { oracle.markUncertain(writing.key) }
                return add(writing, version: .min, signature: 0)
            }
            version = after.version
            signature = Names.signature(after.content, after.status)
        case .cancel:
            guard let before = writing.before, after == nil else {
                return add(writing, version: .min, signature: 0)
            }
            version = max(RecordVersion(at: writing.wall), before.version.next)
            signature = 0
        }
        add(writing, version: version, signature: signature)
    }

    /// The instance has a new version, as if its client had registered a second time. An update
    /// that returns in its own version is still an update, which a deregistration may end.
    func renumbered(_ instance: Instance, _ host: Host) {
        let isUpdate = oracle.writes(of: instance.key).contains {
            $0.kind == .set && $0.version == instance.version
        }
        let kind: SourceWrite.Kind = isUpdate ? .set : .register
        let writing = Writing(
            number: oracle.nextNumber, kind: kind, key: instance.key, before: instance,
            wall: instance.version.time, host: host, peers: [], holders: [])
        add(
            writing, version: instance.version,
            signature: Names.signature(instance.content, instance.status))
    }

    private func add(_ writing: Writing, version: RecordVersion, signature: UInt64) {
        let write = SourceWrite(
            number: writing.number, kind: writing.kind, key: writing.key, version: version,
            signature: signature, host: writing.host.index, incarnation: writing.host.incarnation,
            time: now, healthy: writing.peers.filter(\.isReachable), holders: writing.holders,
            registered: writing.before?.registered, wall: writing.wall)
        oracle.add(write)
        trace.fold(version.rawValue)
        trace.add(
            now, writing.host.name, "wrote",
            "\(writing.kind) \(Names.text(writing.key)) "
                + (version == .min ? "to no effect" : Trace.version(version)))
        guard version != .min else { return }
        lastChange = now
        see(.wrote(write))
    }

    func acknowledge(_ number: Int, _ request: PendingRequest, _ host: Host) {
        guard oracle.writes[number].version != .min else { return }
        let key = oracle.writes[number].key
        let version = oracle.writes[number].version
        var heldBy: [(host: Int, incarnation: Int)] = []
        for other in hosts where other !== host && other.own != nil && other.zone == host.zone {
            let held = instance(key, on: other)
            let isCancel = oracle.writes[number].kind == .cancel
            let holds =
                isCancel
                ? held == nil && oracle.writes[number].holders.contains(other.index)
                : (held?.version ?? .min) >= version
            if holds { heldBy.append((other.index, other.incarnation)) }
        }
        oracle.change(number) {
            $0.isAcknowledged = true
            $0.heldBy = heldBy
        }
        let elapsed = host.clock.moment(at: now).monotonic - request.monotonic
        see(.acknowledged(oracle.writes[number], elapsed: elapsed))
    }
}
