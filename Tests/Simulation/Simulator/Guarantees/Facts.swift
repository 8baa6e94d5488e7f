import DiscoveryCore

/// What is true in a world, and since when: which services are well, who reaches whom, and what
/// each node lists. The checkers of the guarantees judge from this alone.
///
/// Facts is a checker only so as to see each observation before them. It finds no fault.
final class Facts: Checker {
    let name = "facts"
    let seesSteps = true

    /// How a node has an instance.
    enum Listing { case absent, out, up }

    struct Change {
        let provider: Provider
        let from: Listing
        let to: Listing
    }

    /// An unbroken run of renewals at one node.
    private struct Hearing {
        let since: TimeSpan
        let last: TimeSpan
    }

    /// What the last step has changed at its node.
    private(set) var changes: [Change] = []
    /// By host and provider.
    private(set) var listings: [[Listing]] = []
    /// By provider: since when it deserves traffic, and since when its probes must fail.
    private(set) var wellSince: [TimeSpan?] = []
    private(set) var failingSince: [TimeSpan?] = []
    /// By host: since when it serves without a break.
    private(set) var servingSince: [TimeSpan?] = []
    /// When a way between nodes, or to a machine, last opened or closed.
    private(set) var lastRewiring: TimeSpan = .zero
    /// By provider: when a node first took its renewal or registration after the end of the
    /// partition.
    private(set) var firstHeardAfterPartition: [TimeSpan?] = []
    private var talksSince: [[TimeSpan?]] = []
    private var reachesSince: [[TimeSpan?]] = []
    /// Since when a node has had the last registration, without which it cannot reach the instance.
    private var holdsSince: [[TimeSpan?]] = []
    /// By provider: the version of its last registration.
    private var registers: [RecordVersion] = []
    private var hearings: [[Hearing?]] = []
    private var drained: Set<InstanceKey> = []
    /// The highest version of each instance, and those whose last write has another: a clock was
    /// behind, so by guarantees.md that write may not count.
    private var versions: [InstanceKey: RecordVersion] = [:]
    private var misdated: Set<InstanceKey> = []

    func see(_ observation: Observation, _ world: World) -> String? {
        if listings.isEmpty { begin(world) }
        switch observation {
        case .rewired, .partitionEnded: rewire(world)
        case .started(let host), .stopped(let host):
            listings[host.index] = world.providers.map { _ in .absent }
            hearings[host.index] = world.providers.map { _ in nil }
            rewire(world)
        case .wrote(let write):
            if write.kind == .register,
                let index = world.providers.firstIndex(where: { $0.key == write.key })
            {
                registers[index] = write.version
            }
            let highest = versions[write.key] ?? .min
            versions[write.key] = max(highest, write.version)
            if write.version < highest { misdated.insert(write.key) }
            if write.version > highest, write.kind == .register { misdated.remove(write.key) }
        case .ordered(let key, _): drained.insert(key)
        case .steering(let request) where !request.rule.isEnd:
            let keys = world.providers.map(\.key)
            drained.formUnion(keys.filter(request.mayCover))
        case .answered(let host, _, let request, let answer) where Delivery.code(answer) == 0:
            heard(request, at: host, world)
        case .killed(let provider): wellSince[provider] = nil
        case .stepped(let host):
            examineProviders(world)
            look(at: host, world)
        default: break
        }
        return nil
    }

    /// Since when the host talks to a node of the instance's zone that gets its heartbeats, and to
    /// a node that reaches it, as far as the instance needs either. Nil if it does not now, or if
    /// the instance needs neither.
    func pathSince(from host: Host, to provider: Provider, _ world: World) -> TimeSpan? {
        func earliest(_ since: (Int) -> TimeSpan?) -> TimeSpan? {
            world.hosts.filter { $0.zone == provider.zone }.compactMap { other in
                talksSince[host.index][other.index].flatMap { talks in
                    since(other.index).map { max($0, talks) }
                }
            }.min()
        }
        var ways: [TimeSpan?] = []
        if provider.profile.probe != nil {
            ways.append(
                earliest { other in
                    holdsSince[other][provider.index].flatMap { holds in
                        reachesSince[other][provider.index].map { max($0, holds) }
                    }
                })
        }
        if let gap = gapMax(of: provider, world) {
            ways.append(
                earliest {
                    hearings[$0][provider.index].flatMap {
                        world.now - $0.last < gap ? $0.since : nil
                    }
                })
        }
        return ways.contains(nil) ? nil : ways.compactMap(\.self).max()
    }

    /// Whether the host talks to any node of the instance's zone.
    func reachesZoneNode(_ host: Host, of provider: Provider, _ world: World) -> Bool {
        world.hosts.contains { $0.zone == provider.zone && talksSince[host.index][$0.index] != nil }
    }

    /// Whether the host has the provider's last registration.
    func holds(_ provider: Provider, at host: Host) -> Bool {
        holdsSince[host.index][provider.index] != nil
    }

    func isMisdated(_ key: InstanceKey) -> Bool { misdated.contains(key) }

    /// A node counts as getting a provider's heartbeats while no two are further apart.
    private func gapMax(of provider: Provider, _ world: World) -> TimeSpan? {
        provider.profile.patience(usual: world.options.lease).map { $0 / 2 }
    }

    private func begin(_ world: World) {
        let (hosts, providers) = (world.hosts, world.providers)
        listings = hosts.map { _ in providers.map { _ in .absent } }
        wellSince = providers.map { _ in nil }
        (failingSince, firstHeardAfterPartition) = (wellSince, wellSince)
        servingSince = hosts.map { _ in nil }
        talksSince = hosts.map { _ in servingSince }
        reachesSince = hosts.map { _ in wellSince }
        holdsSince = reachesSince
        registers = providers.map { _ in .min }
        hearings = hosts.map { _ in providers.map { _ in nil } }
    }

    private func rewire(_ world: World) {
        func update(_ since: inout TimeSpan?, _ holds: Bool) {
            if holds == (since != nil) { return }
            (since, lastRewiring) = (holds ? world.now : nil, world.now)
        }
        for host in world.hosts {
            update(&servingSince[host.index], host.isServing)
            for other in world.hosts {
                let isOpen = host === other || world.network.carriesCalls(from: host, to: other)
                update(
                    &talksSince[host.index][other.index],
                    host.isServing && other.isServing && isOpen)
            }
            for index in world.providers.indices {
                update(
                    &reachesSince[host.index][index],
                    host.isServing && !world.network.isCut(machine: index, from: host))
            }
        }
    }

    private func heard(_ request: PendingRequest, at host: Host, _ world: World) {
        guard case .provider(let index, _) = request.sender,
            case .client(let client) = request.request,
            // guarantees.md, delayed heartbeats: a request may be as old as a pause just over.
            request.arrived >= host.resumed + TimeSpan.second,
            let gap = gapMax(of: world.providers[index], world)
        else { return }
        switch client {
        case .register, .renew: break
        case .cancel, .set, .poll: return
        }
        let old = hearings[host.index][index].flatMap { world.now - $0.last < gap ? $0 : nil }
        hearings[host.index][index] = Hearing(since: old?.since ?? world.now, last: request.arrived)
        guard world.phase != .faults, firstHeardAfterPartition[index] == nil else { return }
        // A node passes no heartbeat to a peer that it has not met yet. If that peer has just asked
        // for the instance, it may evict it, and the next heartbeat brings it back. guarantees.md
        // names this among the delayed heartbeats.
        let lacksPeer = world.hosts.contains { peer in
            peer.index != host.index && peer.zone == host.zone
                && world.report(of: peer.address, at: host)?.isReachable == false
        }
        if !lacksPeer { firstHeardAfterPartition[index] = world.now }
    }

    private func examineProviders(_ world: World) {
        for index in world.providers.indices {
            let (state, operation) = (
                world.providers[index].state, world.providers[index].operation
            )
            let isFailing =
                state != .alive || world.isSick(index)
                || world.providers[index].process.closed.contains(world.now)
            failingSince[index] = isFailing ? failingSince[index] ?? world.now : nil
            let isWell =
                !isFailing && (operation == nil || operation == .renew)
                && world.providers[index].status == .up
                && world.providers[index].profile.service != .hanging
                && (drained.isEmpty || !drained.contains(world.providers[index].key))
                && (misdated.isEmpty || !misdated.contains(world.providers[index].key))
            wellSince[index] = isWell ? wellSince[index] ?? world.now : nil
        }
    }

    private func look(at host: Host, _ world: World) {
        changes = []
        for index in world.providers.indices {
            let held = world.instance(world.providers[index].key, on: host)
            let (status, isCurrent) = (held?.status, held.map { $0.version >= registers[index] })
            holdsSince[host.index][index] =
                isCurrent == true ? holdsSince[host.index][index] ?? world.now : nil
            let new: Listing = status == nil ? .absent : status == .up ? .up : .out
            let old = exchange(&listings[host.index][index], with: new)
            if old != new {
                changes.append(Change(provider: world.providers[index], from: old, to: new))
            }
        }
    }
}

extension Options {
    /// The conditions of guarantees.md: all nodes are of this release or a later one, none loses
    /// what it knew, and no fault outlasts the ceiling.
    var isGuaranteed: Bool {
        bilibiliNodes.isEmpty && faults.isDisjoint(with: [.wildClocks, .stalls])
            && (faults.contains(.stores)
                || faults.isDisjoint(with: [.crashes, .stops, .blackouts, .restarts]))
            && seconds * TimeSpan.second < ceiling
    }

    /// Whether a link either works or does not, and all nodes know each other. Only then can a
    /// checker tell who talks to whom, and only then does guarantees.md give deadlines.
    var hasPlainLinks: Bool { faults.isDisjoint(with: FaultKind.blurringLinks) }
}
