import DiscoveryCore

/// What has happened before a world with `oldStores` begins. The cluster has run for weeks, and its
/// tables of tombstones are full. The last host has a store with an instance that must not return:
/// that store is five weeks old, or of another cluster.
enum Past {
    static let clusterName = "production"
    static let tombstonesMax = 200
    static let ghost = Names.instance(app: 98, zone: Host.zoneName(0), provider: 0)

    static func holdsGhost(_ host: Host, among count: Int) -> Bool {
        host.index > 0 && host.index == count - 1
    }

    static func disk(of host: Host, among count: Int, seed: UInt64) -> Disk {
        let now = host.clock.moment(at: .zero).wall
        var last = Transaction(time: now)
        var (name, forgotten) = (clusterName, now - 20 * TimeSpan.day)
        if holdsGhost(host, among: count) {
            (last.rows, forgotten) = ([ghostRow(at: now - 40 * TimeSpan.day)], .epoch)
            if seed.isMultiple(of: 2) {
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

    private static func ghostRow(at time: WallTime) -> Transaction.Row {
        // Without an address, no node probes the instance.
        let content = InstanceContent(
            region: [], version: [], addrs: [], metadata: Profile(isPermanent: true).declared)
        guard let content else { preconditionFailure("the content is short") }
        let state = Record.State(content: content, status: .up, registered: time, upSince: time)
        let record = Record(key: ghost, version: RecordVersion(at: time), kind: .instance(state))
        return Transaction.Row(key: ghost, record: record, heard: nil)
    }

    /// Each is of another app, so that a new app's shard is soon the fullest.
    private static func tombstone(_ number: Int, at time: WallTime) -> Transaction.Row {
        let key = Names.instance(app: 100 + number, zone: Host.zoneName(0), provider: 0)
        var record = Record(key: key, version: RecordVersion(at: time), kind: .cancelled)
        record.isLasting = true
        return Transaction.Row(key: key, record: record, heard: time)
    }
}
