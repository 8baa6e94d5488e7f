import DiscoveryCore

/// What has happened before a world begins.
///
/// With `oldStores`, the cluster has run for weeks, and its tables of tombstones are full. The last
/// host has a store with an instance that must not return: that store is five weeks or five days
/// old, or of another cluster. The first host has a recent store, and the others may have none.
///
/// With `longOutage`, all stores are 40 days old, and may be from the middle of a rename. Each has
/// an instance that no other store has, and the first host may have no store. The last host was cut
/// off before the stop, and has missed a deregistration and the end of a rule.
enum Backstory {
    static let clusterName = "production"
    static let tombstonesMax = 200
    static let ghost = Names.instance(app: 98, zone: Host.zoneName(0), provider: 0)

    /// Whether the host runs with `--store none`. The guarantees about restarts need stores.
    static func isWithoutStore(_ host: Host, among count: Int, _ options: Options) -> Bool {
        options.faults.contains(.oldStores) && !options.hasRestarts
            && beginsEmpty(host, among: count, options) && options.seed.isMultiple(of: 3)
    }

    static func beginsEmpty(_ host: Host, among count: Int, _ options: Options) -> Bool {
        (options.seed / 2 + UInt64(host.index)).isMultiple(of: 3) && host.index > 0
            && !holdsGhost(host, among: count)
    }

    static func holdsGhost(_ host: Host, among count: Int) -> Bool {
        host.index > 0 && host.index == count - 1
    }

    /// The instance that only the host's store has in a `longOutage`.
    static func heirloom(of host: Host) -> InstanceKey {
        Names.instance(app: 94, zone: Host.zoneName(0), provider: host.index)
    }

    static func diskAfterOutage(of host: Host, among count: Int, _ options: Options) -> Disk {
        var disk = Disk()
        if host.index == 0, options.seed.isMultiple(of: 3) { return disk }
        // Unlike the clocks, the stores' times lie close together.
        let stop = HostClock(monotonicStart: Instant(0)).moment(at: .zero).wall - 40 * TimeSpan.day
        var last = Transaction(time: stop)
        last.rows = [row(of: heirloom(of: host), at: stop - 5 * TimeSpan.day)]
        if holdsGhost(host, among: count) {
            last.rows.append(row(of: ghost, at: stop - 5 * TimeSpan.day))
        } else {
            last.rows += [tombstone(of: ghost, at: stop), endedRule(at: stop)]
        }
        last.label = .init(
            cluster: options.seed.isMultiple(of: 2) ? "" : clusterName, env: "dev",
            forgottenUntil: RecordVersion(at: stop - 30 * TimeSpan.day))
        disk.write(last)
        return disk
    }

    static func disk(of host: Host, among count: Int, _ options: Options) -> Disk {
        if beginsEmpty(host, among: count, options) { return Disk() }
        let now = host.clock.moment(at: .zero).wall
        var last = Transaction(time: now)
        var (name, forgotten) = (clusterName, now - 2 * TimeSpan.day)
        if holdsGhost(host, among: count) {
            (last.rows, forgotten) = ([row(of: ghost, at: now - 40 * TimeSpan.day)], .epoch)
            switch options.seed / 6 % 4 {
            case 0: (name, last.time) = ("staging", now + 2 * TimeSpan.hour)
            case 1: last.time = now - 5 * TimeSpan.day
            default: last.time = now - 35 * TimeSpan.day
            }
        } else {
            // Each is of another app, so that a new app soon has the most.
            last.rows = (100..<100 + tombstonesMax).map {
                let key = Names.instance(app: $0, zone: Host.zoneName(0), provider: 0)
                return tombstone(of: key, at: now - 36 * TimeSpan.hour)
            }
        }
        last.label = .init(cluster: name, env: "dev", forgottenUntil: RecordVersion(at: forgotten))
        var disk = Disk()
        disk.write(last)
        return disk
    }

    static func row(of key: InstanceKey, at time: WallTime) -> Transaction.Row {
        // Without a port, no node probes the instance.
        let content = InstanceContent(
            region: [], version: [], addrs: [Array("unix:///run/db".utf8)],
            metadata: Profile(isPermanent: true).declared)
        guard let content else { preconditionFailure("the content is short") }
        let state = Record.State(content: content, status: .up, registered: time, upSince: time)
        let record = Record(key: key, version: RecordVersion(at: time), kind: .instance(state))
        return Transaction.Row(key: key, record: record, heard: nil)
    }

    private static func tombstone(of key: InstanceKey, at time: WallTime) -> Transaction.Row {
        var record = Record(key: key, version: RecordVersion(at: time), kind: .cancelled)
        record.isLasting = true
        return Transaction.Row(key: key, record: record, heard: time)
    }

    private static func endedRule(at time: WallTime) -> Transaction.Row {
        let (key, end) = (OperatorRule.Subject.warmUp(ghost.app).key, OperatorRule(length: .zero))
        let record = Record(key: key, version: RecordVersion(at: time), kind: .rule(end))
        return Transaction.Row(key: key, record: record, heard: time)
    }
}

extension Options {
    var hasRestarts: Bool {
        !faults.isDisjoint(with: [.crashes, .stops, .outages, .blackouts, .lostStores, .restarts])
    }
}
