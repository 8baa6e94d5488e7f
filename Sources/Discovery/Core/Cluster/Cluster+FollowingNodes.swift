/// Follows the nodes of the cluster. The members are the seeds, and the nodes that have registered
/// themselves in `infra.discovery`. Each change of that app updates the peers in the same step.
extension Cluster {
    /// What an update has changed among the peers.
    struct MemberChanges {
        /// The peers that are removed.
        var addresses: [String] = []
        /// The zones of those that were evicted while unreachable, and so may still run.
        var unreachableZones: [String] = []
        /// Whether a node has left, and not only an address.
        var hasNode = false
        /// Whether a node of another zone has been announced anew.
        var hasArrival = false
    }

    private struct Member {
        let address: String
        let zone: String
        let version: RecordVersion
    }

    /// A client that may register in `infra.discovery` could fill it. Without a limit, each change
    /// would then cost more than the one before.
    static let membersReadMax = 1_024

    @inline(__always)
    var needsMembers: Bool { areMembersStale }

    /// Called when `infra.discovery` has changed.
    mutating func noteMembersChanged() { areMembersStale = true }

    /// `own`: the key of this node's instance, which peers may remember from an earlier start.
    mutating func updateMembers(_ registry: Registry, own: InstanceKey, in step: inout Step)
        -> MemberChanges
    {
        (areMembersStale, refusedCount) = (false, 0)
        let members = announcedNodes(registry, own: own, &step.random)
        var changes = MemberChanges()
        changes.hasArrival = members.contains { member in
            member.zone != zone
                && !peers.contains { $0.address == member.address && $0.announced != nil }
        }
        // A node that was killed and started in another zone is there twice, until a lease is over.
        var unknown = Dictionary(members.map { ($0.address, $0) }) {
            $0.version < $1.version ? $1 : $0
        }
        for index in peers.indices {
            let (peer, member) = (peers[index], unknown.removeValue(forKey: peers[index].address))
            // A new version means that the node has just started, so it is called at once.
            if let member, member.version != peer.announced {
                peers[index].syncSoon(at: step.now)
                peers[index].lacksHeartbeats = true
            }
            // If only some instances were read, that of a known node may be among the others.
            if member == nil, refusedCount > 0, peer.lastAnswered != nil { continue }
            if member == nil, peer.announced != nil, !peer.isConfigured, peer.hasFailedCall {
                changes.unreachableZones.append(peer.zone)
                knowsPeersSince = step.now
            }
            peers[index].announced = member?.version
            if let member { peers[index].zone = member.zone }
        }
        // Nodes that have left are removed first, to make room for new ones.
        chooseTargets(registry, in: &step)
        for peer in peers where !peer.isMember {
            changes.addresses.append(peer.address)
            if let node = peer.node, node != id,
                !peers.contains(where: { $0.isMember && $0.node == node })
            {
                changes.hasNode = true
            }
            // A name that is replaced by its addresses was never a node.
            guard peer.lastAnswered != nil || peer.hasFailedCall else { continue }
            step.log(.peerForgotten(peer.address, zone: peer.zone))
        }
        peers.removeAll { !$0.isMember }
        admit(members.filter { unknown[$0.address]?.version == $0.version }, in: &step)
        chooseTargets(registry, in: &step)
        return changes
    }

    private mutating func admit(_ members: [Member], in step: inout Step) {
        var (newcomers, surplus) = (members, peers.count + members.count - settings.nodesMax)
        if surplus > 0 {
            // Any client that can register may announce addresses that are no nodes. The random
            // order gives each a chance, in the place of one that has never responded.
            newcomers.shuffle(using: &step.random)
            peers.removeAll { peer in
                guard surplus > 0, !peer.isConfigured, peer.state == .unknown, peer.hasFailedCall,
                    peer.sync == nil
                else { return false }
                surplus -= 1
                return true
            }
        }
        for member in newcomers {
            if let peer = add(member.address, zone: member.zone, isConfigured: false, at: step.now)
            {
                peers[peer].announced = member.version
            } else {
                refusedCount += 1
            }
        }
    }

    /// Takes over new settings. A node that is no longer a seed stays a member as long as it is
    /// announced.
    mutating func reconfigure(
        _ new: ClusterSettings, _ registry: Registry, own: InstanceKey, in step: inout Step
    ) -> MemberChanges {
        setSettings(new)
        let former = peers.filter(\.isConfigured).map(\.number)
        addSeeds(at: step.now)
        for (index, peer) in peers.enumerated() {
            let node = new.configured.first { $0.address == peer.address }
            peers[index].isConfigured = node != nil
            if let node {
                if peer.announced == nil { peers[index].zone = node.zone }
                if !former.contains(peer.number) { startupSync.wait(for: peer.number) }
            } else if peer.isConfigured {
                startupSync.stopWaiting { $0 == peer.number }
            }
        }
        defer { resumeStartupSync(at: step.now) }
        return updateMembers(registry, own: own, in: &step)
    }

    /// Called when this node begins to listen: one of the addresses may be its own.
    mutating func retryUnknownPeers(at now: Instant) {
        for peer in peers.indices where peers[peer].state == .unknown {
            peers[peer].syncSoon(at: now)
        }
    }

    private mutating func announcedNodes(
        _ registry: Registry, own: InstanceKey, _ random: inout SplitMix64
    ) -> [Member] {
        guard let index = registry.findApp(own.app.packed.span) else { return [] }
        let app = registry.apps[Int(index)]
        // Of too many instances, each is as likely to be read as any other. So instances that are
        // no nodes cannot hide a node for long.
        var read = 0..<app.instanceCount
        if read.count > Self.membersReadMax {
            let end = 1 + Int(random.next() % UInt64(read.count + Self.membersReadMax - 1))
            read = max(0, end - Self.membersReadMax)..<min(read.count, end)
        }
        refusedCount += app.instanceCount - read.count
        return app.instances(at: read).compactMap { instance in
            guard instance.key != own, let address = Self.address(of: instance) else { return nil }
            let zone = String(decoding: instance.key.packed[instance.key.zone.range], as: UTF8.self)
            return Member(address: address, zone: zone, version: instance.version)
        }
    }

    /// host:port of the first `http://` address; nil if there is none.
    private static func address(of instance: Instance) -> String? {
        for bytes in instance.content.unpacked.addrs {
            let text = String(decoding: bytes, as: UTF8.self)
            guard text.hasPrefix("http://") else { continue }
            let address = text.dropFirst("http://".count).prefix { $0 != "/" && $0 != "?" }
            if !address.isEmpty { return String(address) }
        }
        return nil
    }
}
