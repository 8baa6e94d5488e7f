/// The members of the cluster: the configured nodes, and those that have an instance in
/// `infra.discovery`.
extension Node {
    mutating func updateMembers(at now: Moment) {
        cluster.areMembersStale = false
        cluster.membersRefused = 0
        let members = announcedNodes()
        // A node that was killed and started in another zone is there twice, until a lease is over.
        var unknown = Dictionary(members.map { ($0.address, $0) }) {
            $0.version < $1.version ? $1 : $0
        }
        // If there are too many instances, only some are read. A peer that has ever answered is
        // kept then, because its instance may be among the others.
        let isPartial = cluster.membersRefused > 0
        for index in cluster.peers.indices {
            let member = unknown.removeValue(forKey: cluster.peers[index].address)
            // A new version means that the node has just started, so it is called at once.
            if let member, member.version != cluster.peers[index].announced {
                cluster.peers[index].askSoon(at: now.monotonic)
                cluster.peers[index].lacksHeartbeats = true
            }
            if member == nil, isPartial, cluster.peers[index].lastAnswered != nil { continue }
            let peer = cluster.peers[index]
            if member == nil, peer.announced != nil, !peer.isConfigured, peer.isMissed {
                roster.noteForgotten(in: Roster.zone(peer.zone.utf8.span))
            }
            cluster.peers[index].announced = member?.version
            if let member { cluster.peers[index].zone = member.zone }
        }
        // Nodes that have left are removed first, to make room for new ones.
        chooseTargets(at: now.monotonic)
        // A name that is replaced by its addresses was never a node.
        for peer in cluster.removeLeavers() where peer.lastAnswered != nil || peer.failures > 0 {
            effects.append(.note(.peerForgotten(peer.address, zone: peer.zone)))
        }
        var newcomers = members.filter { unknown[$0.address]?.version == $0.version }
        if cluster.peers.count + newcomers.count > cluster.settings.nodesMax {
            // Any client that can register may announce addresses that are no nodes. The random
            // order gives every announced node a chance.
            newcomers.shuffle(using: &cluster.random)
            cluster.makeRoom(for: newcomers.count)
        }
        for member in newcomers {
            let added = cluster.add(
                member.address, zone: member.zone, isConfigured: false, at: now.monotonic)
            guard let peer = added else {
                cluster.membersRefused += 1
                continue
            }
            cluster.peers[peer].announced = member.version
        }
        chooseTargets(at: now.monotonic)
        noteRosterChange(at: now.monotonic)
    }

    /// Makes the peers agree with the settings. A node that is no longer configured stays a member
    /// as long as it is announced.
    mutating func updateConfiguredNodes(at now: Moment) {
        let former = cluster.peers.filter(\.isConfigured).map(\.number)
        for node in cluster.settings.configured {
            cluster.add(node.address, zone: node.zone, isConfigured: true, at: now.monotonic)
        }
        for (index, peer) in cluster.peers.enumerated() {
            let node = cluster.settings.configured.first { $0.address == peer.address }
            cluster.peers[index].isConfigured = node != nil
            if let node {
                if peer.announced == nil { cluster.peers[index].zone = node.zone }
                if !former.contains(peer.number) { cluster.joining?.waiting.append(peer.number) }
            } else if peer.isConfigured {
                cluster.joining?.waiting.removeAll { $0 == peer.number }
            }
        }
        updateMembers(at: now)
        resumeLearning(at: now.monotonic)
    }

    private struct Member {
        let address: String
        let zone: String
        let version: Int64
    }

    private mutating func announcedNodes() -> [Member] {
        guard let app = nodesApp else { return [] }
        var members: [Member] = []
        // The number is limited, because a client that may register there could fill the
        // application. Then each change would cost more than the one before.
        let read = readableMembers(of: registry.applications[Int(app)].instanceCount)
        cluster.membersRefused += registry.applications[Int(app)].instanceCount - read.count
        for instance in registry.applications[Int(app)].instances(at: read) {
            // Skips this node's own instance, which other nodes may remember from an earlier start.
            guard instance.key != selfKey, let address = Node.address(of: instance) else {
                continue
            }
            let zone = instance.key.packed[instance.key.zone.range]
            members.append(
                Member(
                    address: address, zone: String(decoding: zone, as: UTF8.self),
                    version: instance.version))
        }
        return members
    }

    /// Positions of the instances that are read this time. If there are too many, each is as likely
    /// to be read as any other. So instances that are no nodes cannot hide a node for long.
    private mutating func readableMembers(of count: Int) -> Range<Int> {
        if count <= Node.membersReadMax { return 0..<count }
        let places = UInt64(count + Node.membersReadMax - 1)
        let end = 1 + Int(cluster.random.next() % places)
        return max(0, end - Node.membersReadMax)..<min(count, end)
    }

    static let membersReadMax = 1_024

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
