/// This node's own instance in `infra.discovery`, by which clients and peers find it.
///
/// No other program may write that instance. This node never evicts it. The peers hold it under a
/// lease, which this node renews.
struct OwnInstance {
    /// Two nodes with the same hostname would otherwise outdo each other without end.
    private static let contestPause = 10 * TimeSpan.second

    let key: InstanceKey
    /// This node's address as bytes: the origin in the records of its writes.
    private(set) var origin: [UInt8] = []
    private(set) var slot: Slot?
    private let settings: NodeSettings
    private var addresses: [String] = []
    private var nextRenewal = Instant.max
    private var lastContest: Instant?

    init(settings: NodeSettings) {
        let key = InstanceKey(
            env: Array(settings.env.utf8), appid: AppKey.nodesAppID,
            zone: Array(settings.zone.utf8),
            hostname: Array(settings.hostname.utf8))
        guard let key else {
            preconditionFailure(
                "names are at most \(KeyField.bytesMax) bytes, checked at the start")
        }
        (self.key, self.settings) = (key, settings)
    }

    @inline(__always)
    var nextDue: Instant? { slot == nil ? nil : nextRenewal }

    /// Both are host:port. `secure`: where the node is reached over TLS.
    mutating func announce(_ address: String, secure: String?) {
        origin = Array(address.utf8)
        // Peers without the replication protocol join the addresses with commas. Without the slash
        // they would read `a:1,https:` as the host.
        addresses = secure.map { ["http://\(address)/", "https://\($0)"] } ?? ["http://\(address)"]
        // Many clients call the first address. Peers know the node by the first http address.
        if settings.dialedPort.tls != nil { addresses.reverse() }
    }

    func record(version: RecordVersion, at wall: WallTime) -> (record: Record, state: Record.State)
    {
        let content = InstanceContent(
            region: Array(settings.region.utf8), version: Array(settings.version.utf8),
            addrs: addresses.map { Array($0.utf8) },
            metadata: settings.metadata.map { .init(key: Array($0.utf8), value: Array($1.utf8)) })
        guard let content else {
            preconditionFailure("the region and the address are checked at the start")
        }
        let state = Record.State(content: content, status: .up, registered: wall, upSince: wall)
        return (Record(key: key, version: version, kind: .instance(state), origin: origin), state)
    }

    mutating func noteRegistered(at slot: Slot, now: Instant) {
        self.slot = slot
        planRenewal(at: now)
    }

    mutating func noteRemoved(_ removed: Slot) { if slot == removed { slot = nil } }

    /// The slot, if it is time to renew it.
    mutating func takeRenewalDue(at now: Instant) -> Slot? {
        guard let slot, nextRenewal <= now else { return nil }
        planRenewal(at: now)
        return slot
    }

    /// As often as clients renew, or more often if leases are short.
    private mutating func planRenewal(at now: Instant) {
        nextRenewal = now.addingSaturated(min(30 * TimeSpan.second, settings.lease / 3))
    }

    /// Whether to outdo a newer record of the instance now.
    mutating func contest(at now: Instant) -> Bool {
        if let lastContest, now - lastContest < Self.contestPause { return false }
        lastContest = now
        return true
    }
}
