/// How a node makes itself known: it registers itself as an instance of `infra.discovery`, renews
/// itself, and cancels itself at the end. Clients and other nodes find it there.
///
/// No other program may write that instance. It has no lease: it exists as long as the node runs.
extension Node {
    /// `address` is the host:port that the node is reached at.
    mutating func announce(address: String, at now: Moment) {
        self.address = address
        selfOrigin = Array(address.utf8)
        if selfSlot != nil { return }
        // The instance, or its cancel, may have come from other nodes, which know it from before a
        // restart.
        let stored = registry.find(selfKey.packed.span)
        let version = nextVersion(
            after: stored.map { registry.instance(at: $0).version },
            cancels.version(of: selfKey, at: now.monotonic), at: now)
        if let stored { remove(stored, cancelled: nil, at: now) }
        putSelf(version: version, at: now)
        selfRenewal = now.monotonic.addingSaturated(selfRenewalInterval)
        // One of the addresses may be this node's own, which answers from now on.
        for peer in cluster.peers.indices where cluster.peers[peer].state == .unknown {
            cluster.peers[peer].askSoon(at: now.monotonic)
        }
    }

    private mutating func putSelf(version: Int64, at now: Moment) {
        // Go nodes join the addresses with commas. Without the slash they would then read
        // `a:1,https:` as the host.
        let addresses =
            secureAddress.map { ["http://\(address)/", "https://\($0)"] } ?? ["http://\(address)"]
        let content = InstanceContent(
            region: Array(settings.region.utf8), version: Array(settings.version.utf8),
            addrs: addresses.map { Array($0.utf8) }, metadata: [])
        guard let content else {
            preconditionFailure("the region and the address are checked at the start")
        }
        let appKey = nodesAppKey.packed
        let app = registry.ensureApplication(appKey.span)
        let state = Record.State(
            content: content, status: .up, registered: now.wall, upSince: now.wall)
        let record = Record(
            key: selfKey, version: version, kind: .instance(state), origin: selfOrigin)
        let instance = registry.instance(of: record, state)
        cancels.forget(selfKey)
        if let selfSlot {
            registry.replace(selfSlot, with: instance, renewed: now.wall)
        } else {
            selfSlot = registry.insert(instance, app: app, renewed: now.wall)
        }
        publish(app, version: version, at: now)
        tell([selfKey], from: .client, at: now.monotonic)
    }

    mutating func renewSelf(at now: Moment) {
        guard let selfSlot, selfRenewal <= now.monotonic else { return }
        selfRenewal = now.monotonic.addingSaturated(selfRenewalInterval)
        registry.renew(selfSlot, wall: now.wall)
        tellRenewal(selfSlot, from: .client, at: now.monotonic)
    }

    /// The node renews its instance as often as clients do, or more often if leases are short.
    private var selfRenewalInterval: Int64 { min(30 * Duration.second, settings.lease / 3) }

    /// Merges a record of this node's own instance that another node has sent. Only this node
    /// decides about that instance. So a record that is newer than its own (from before a restart,
    /// with the clock set back) is answered with an even newer version.
    mutating func mergeSelf(_ record: Record, _ slot: UInt32, at now: Moment) -> Merged {
        let own = registry.instance(at: slot)
        if let state = record.state, record.version == own.version,
            own.holdsSame(state.content, state.status)
        {
            return .same
        }
        if record.kind == .evicted || record.version < own.version {
            return .stale(self.record(at: slot, now.monotonic))
        }
        // Two nodes with the same hostname would otherwise answer each other without end.
        if let last = selfContested, now.monotonic - last < Node.contestPause { return .same }
        selfContested = now.monotonic
        effects.append(.note(.nameContested(own.key)))
        putSelf(version: nextVersion(after: record.version, at: now), at: now)
        return .stale(self.record(at: slot, now.monotonic))
    }

    private static let contestPause = 10 * Duration.second

    /// Cancels this node's own instance, so that the other nodes remove it at once instead of when
    /// its lease would have run out.
    mutating func leave(at now: Moment) {
        expireAcknowledgements(at: .max)
        guard let slot = selfSlot else { return }
        let version = nextVersion(after: registry.instance(at: slot).version, at: now)
        remove(slot, cancelled: version, at: now)
        tell([selfKey], from: .client, at: now.monotonic)
    }
}
