import DiscoveryCore

/// A cluster returns from its stores, and one node long before or after the others. Each store has
/// an instance of its own, and the permanent instance `tool`.
///
/// With an even seed, the stores are two hours old, and the last node is late. Before it returns, a
/// program registers with a lease under the name of `tool`, and the other nodes lose that record
/// in a restart. With an odd seed, the stores are 40 days old, and the last node is early. Its only
/// seed is a name, which gets the addresses of the other nodes when they start.
enum LateStore {
    static let tool = Names.instance(app: 93, zone: Host.zoneName(0), provider: 0)

    static func hasSeedName(_ options: Options) -> Bool {
        options.faults.contains(.lateStore) && !options.seed.isMultiple(of: 2)
    }

    static func disk(of host: Host, _ options: Options) -> Disk {
        let age = hasSeedName(options) ? 40 * TimeSpan.day : 2 * TimeSpan.hour
        var last = Transaction(time: host.clock.moment(at: .zero).wall - age)
        let written = HostClock(monotonicStart: Instant(0)).moment(at: .zero).wall - 2 * age
        last.rows = [tool, Backstory.heirloom(of: host)].map { Backstory.row(of: $0, at: written) }
        last.label = .init(cluster: "", env: "dev", forgottenUntil: .zero)
        last.label?.hasKnownPeer = true
        var disk = Disk()
        disk.write(last)
        return disk
    }

    /// The starts of the hosts are among these faults.
    static func draw(_ options: Options, hostCount: Int, _ random: inout SplitMix64)
        -> [(at: TimeSpan, fault: Fault)]
    {
        let (last, late) = (
            hostCount - 1, random.time(25 * TimeSpan.second...110 * TimeSpan.second)
        )
        guard hasSeedName(options) else {
            let restarts = (0..<last).flatMap { host -> [(TimeSpan, Fault)] in
                let time = 23 * TimeSpan.second
                return [
                    (time, .crash(host)), (time, .alterStore(host, .old)), (time, .start(host)),
                ]
            }
            return (0..<last).map { (.zero, .start($0)) } + restarts
                + [(20 * TimeSpan.second, .replaceTool), (late, .start(last))]
        }
        return (0..<last).map { (late, .start($0)) } + [(.zero, .start(last))]
    }
}
