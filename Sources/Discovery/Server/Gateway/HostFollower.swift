internal import DiscoveryCore
internal import DiscoveryHTTP
internal import DiscoveryProtocolKit

/// Keeps `ResolvedHosts` up to date with the system's resolver. On the first loop only.
final class HostFollower {
    /// Times are monotonic.
    private struct Followed {
        var known = ResolvedHosts.App()
        var names: Set<String> = []
        /// The names that encoders have needed since the last renewal.
        var needed: Set<String> = []
        var renewal: UInt64
        /// Until then, the lookups of new names are awaited.
        var patienceEnd: UInt64 = 0
        var due: UInt64 = 0
    }

    private static let patience: UInt64 = 2_000_000_000
    private static let pauses: (waiting: UInt64, usual: UInt64) = (20_000_000, 2_000_000_000)
    /// Cached responses use names without saying so. After this time they are encoded again, and
    /// the names that nobody has needed since the last time are forgotten.
    private static let renewalInterval: UInt64 = 120_000_000_000

    private unowned let loop: EventLoop
    private let hosts: HostAddresses
    private let table: ResolvedHosts
    private var apps: [AppKey: Followed] = [:]
    private var alarm = UInt64.max
    /// For the node, which drops the apps' cached responses and wakes their readers.
    var inputs: [Input] = []

    init(loop: EventLoop, hosts: HostAddresses, table: ResolvedHosts) {
        (self.loop, self.hosts, self.table) = (loop, hosts, table)
    }

    func review() {
        let now = loop.monotonicNanoseconds
        for (app, names) in table.takeNeeded() {
            var followed =
                apps.removeValue(forKey: app) ?? Followed(renewal: now + Self.renewalInterval)
            followed.needed.formUnion(names)
            if !names.isSubset(of: followed.names) {
                followed.names.formUnion(names)
                (followed.due, followed.patienceEnd) = (now, now + Self.patience)
            }
            apps[app] = followed
        }
        for (app, followed) in apps where followed.due <= now {
            apps[app] = advanced(followed, of: app, at: now)
        }
        if !inputs.isEmpty { loop.handle.wake() }
        guard let due = apps.values.lazy.map(\.due).min(), due < alarm else { return }
        alarm = due
        loop.at(due) { [weak self] in
            guard let self, alarm == due else { return }
            alarm = .max
            review()
        }
    }

    /// Nil if no name of the app is needed any more.
    private func advanced(_ old: Followed, of app: AppKey, at now: UInt64) -> Followed? {
        var (new, isWaiting) = (old, false)
        let isRenewed = old.renewal <= now
        if isRenewed {
            (new.names, new.needed, new.renewal) = (old.needed, [], now + Self.renewalInterval)
        }
        new.known.addresses = [:]
        for name in new.names {
            hosts.refresh(name, for: .app(app))
            new.known.addresses[name] = hosts.decidedAddresses(of: name)
            isWaiting = isWaiting || (hosts.awaitsFirstResult(name) && now < new.patienceEnd)
        }
        if !isWaiting { new.known.isSettled = true }
        new.due = now + (isWaiting ? Self.pauses.waiting : Self.pauses.usual)
        table.publish(new.names.isEmpty ? nil : new.known, for: app)
        if isRenewed || new.known.isSettled && new.known != old.known {
            inputs.append(.addressesChanged(app))
        }
        return new.names.isEmpty ? nil : new
    }
}
