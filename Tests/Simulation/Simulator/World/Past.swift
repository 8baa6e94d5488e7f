import DiscoveryCore

/// What has happened before a world begins.
///
/// With `oldStores`, the cluster has run for weeks, and its tables of tombstones are full. The last
/// host has a store with an instance that must not return: that store is five weeks old, or of
/// another cluster. The first host has a recent store, and the others may have none.
///
/// With `longOutage`, all stores are five weeks old, or of the cluster's former name. Each has an
/// instance that no other store has, and the first host may have no store.
enum Past {
    static let clusterName = "production"
    static let tombstonesMax = 200
    static let ghost = Names.instance(app: 98, zone: Host.zoneName(0), provider: 0)

    static func holdsGhost(_ host: Host, among count: Int) -> Bool {
        host.index > 0 && host.index == count - 1
    }

    /// The instance that only the host's store has in a `longOutage`.
    static func heirloom(of host: Host) -> InstanceKey {
        Names.instance(app: 94, zone: Host.zoneName(0), provider: host.index)
    }

    static func diskAfterOutage(of host: Host, _ options: Options) -> Disk {
        var disk = Disk()
        let seed = options.seed
        // A node without seeds has history with its first permanent instance.
        let mayFound = options.faults.isSuperset(of: [.fewSeeds, .checks])
        if host.index == 0, seed.isMultiple(of: 3), !mayFound { return disk }
        let now = host.clock.moment(at: .zero).wall
        let isRenamed = seed.isMultiple(of: 2)
        var last = Transaction(time: isRenamed ? now : now - 35 * TimeSpan.day)
        last.rows = [row(of: heirloom(of: host), at: now - 40 * TimeSpan.day)]
        let forgotten = RecordVersion(at: now - 70 * TimeSpan.day)
        last.label = .init(
            cluster: isRenamed ? "former" : clusterName, env: "dev", forgottenUntil: forgotten)
        disk.write(last)
        return disk
    }

    /// A node without a store asks its peers for their tombstones.
    static func disk(of host: Host, among count: Int, _ options: Options) -> Disk {
        let seed = options.seed
        let isLost =
            options.faults.contains(.relayChanges)
            ? host.zone > 0 : (seed / 2 + UInt64(host.index)).isMultiple(of: 3)
        if isLost, host.index > 0, !holdsGhost(host, among: count) { return Disk() }
        let now = host.clock.moment(at: .zero).wall
        var last = Transaction(time: now)
        var (name, forgotten) = (clusterName, now - 20 * TimeSpan.day)
        if holdsGhost(host, among: count) {
            (last.rows, forgotten) = ([row(of: ghost, at: now - 40 * TimeSpan.day)], .epoch)
            // A foreign store that is refused after a restart takes the writes before it along.
            if seed.isMultiple(of: 2)
                || !options.faults.isDisjoint(with: [.crashes, .stops, .outages])
            {
                last.time = now - 35 * TimeSpan.day
            } else {
                name = "staging"
            }
        } else {
            last.rows = (0..<tombstonesMax).map { tombstone($0, at: now - 10 * TimeSpan.day) }
        }
        last.label = .init(cluster: name, env: "dev", forgottenUntil: RecordVersion(at: forgotten))
        var disk = Disk()
        disk.write(last)
        return disk
    }

    private static func row(of key: InstanceKey, at time: WallTime) -> Transaction.Row {
        // Without an address, no node probes the instance.
        let content = InstanceContent(
            region: [], version: [], addrs: [], metadata: Profile(isPermanent: true).declared)
        guard let content else { preconditionFailure("the content is short") }
        let state = Record.State(content: content, status: .up, registered: time, upSince: time)
        let record = Record(key: key, version: RecordVersion(at: time), kind: .instance(state))
        return Transaction.Row(key: key, record: record, heard: nil)
    }

    /// Each is of another app, so that a new app's shard is soon the fullest.
    private static func tombstone(_ number: Int, at time: WallTime) -> Transaction.Row {
        let key = Names.instance(app: 100 + number, zone: Host.zoneName(0), provider: 0)
        var record = Record(key: key, version: RecordVersion(at: time), kind: .cancelled)
        record.isLasting = true
        return Transaction.Row(key: key, record: record, heard: time)
    }
}
