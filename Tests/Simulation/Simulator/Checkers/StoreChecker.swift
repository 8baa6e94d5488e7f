import DiscoveryBilibiliNodes
import DiscoveryCore

/// Checks that a store ends up with all that its node holds, and judges each verdict on the stores
/// of `Backstory` by what its node could know. The ghost may return only where the guide says so.
final class StoreChecker: Checker {
    let name = "stores"

    /// What the checker knows of one process.
    private struct Run {
        let began: TimeSpan
        /// Whether the process that has written the store had the right to vouch.
        let isHeir: Bool
        var hasLoaded = false
        /// The hosts that have responded to it.
        var responders: Set<Int> = []
        /// Whether a responder has had the right to vouch for a store.
        var hasMetVoucher = false
        /// Whether a seed has told it of a forgotten removal that the ghost's store has missed.
        var hasLearntOfGhost = false
    }

    private var runs: [Int: Run] = [:]
    /// The hosts that have claimed history with the right to do so.
    private var vouchers: Set<Int> = []
    /// Whether a node has rightly loaded the ghost, because no seed could tell it better.
    private var isGhostAdmitted = false
    /// The hosts whose stores were deleted.
    private var emptied: Set<Int> = []

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host):
            let isHeir = runs[host.index].map { $0.isHeir || mayVouch(host, world) }
            runs[host.index] = Run(began: world.now, isHeir: isHeir ?? (host.disk.stored != nil))
        case .replied(let host, let call, let reply): take(reply, to: call, at: host, world)
        case .judged(let host, let verdict): return judge(verdict, of: host, world)
        case .answered(let host, _, let request, let outcome):
            return judge(outcome, to: request, of: host, world)
        case .rewired: emptied.formUnion(world.hosts.filter(\.disk.isDoomed).map(\.index))
        case .mustHaveConverged: return judgePast(world)
        case .ended: return world.hosts.lazy.compactMap { self.unstored(at: $0, world) }.first
        default: break
        }
        return nil
    }

    /// The node has loaded a store with that right, has met a node with it, or has heard most
    /// seeds.
    private func mayVouch(_ host: Host, _ world: World) -> Bool {
        guard let run = runs[host.index] else { return false }
        let unheard = world.seeds(of: host).count {
            $0 !== host && !run.responders.contains($0.index)
        }
        return run.hasLoaded && run.isHeir || run.hasMetVoucher || run.responders.count >= unheard
    }

    private func hasHeardAllSeeds(_ host: Host, _ world: World) -> Bool {
        let responders = runs[host.index]?.responders ?? []
        return world.seeds(of: host).allSatisfy { $0 === host || responders.contains($0.index) }
    }

    private func take(_ reply: PeerAnswer, to call: NodeCall, at host: Host, _ world: World) {
        guard let peer = world.host(at: call.address), peer !== host else { return }
        if peer.isBilibili { runs[host.index]?.responders.insert(peer.index) }
        guard case .exchanged(let response) = reply.outcome else { return }
        runs[host.index]?.responders.insert(peer.index)
        let past: RemovalHistory? =
            switch response {
            case .changes(let changes): changes.past
            case .entries(let differences): differences.past
            default: nil
            }
        guard let past else { return }
        if past.hasHistory, vouchers.contains(peer.index) { runs[host.index]?.hasMetVoucher = true }
        let recent = HostClock(monotonicStart: Instant(0)).moment(at: .zero).wall - 3 * TimeSpan.day
        if past.forgottenUntil.time > recent { runs[host.index]?.hasLearntOfGhost = true }
    }

    private func judge(_ verdict: StoreVerdict, of host: Host, _ world: World) -> String? {
        guard let run = runs[host.index], let stored = host.disk.stored else { return nil }
        let age = host.clock.moment(at: world.now).wall - stored.time
        let isForeign = stored.label?.cluster == "staging"
        let isOutdated = world.options.faults.contains(.oldStores) && age > TimeSpan.day
        guard verdict == .load else {
            return isForeign || isOutdated ? nil : "\(host.name) refuses a good store"
        }
        runs[host.index]?.hasLoaded = true
        if isForeign { return "\(host.name) loads a foreign store" }
        guard age > TimeSpan.day else { return nil }
        if isOutdated, run.hasLearntOfGhost { return "\(host.name) loads an outdated store" }
        isGhostAdmitted = isGhostAdmitted || isOutdated
        let mayGiveUp = age < 7 * TimeSpan.day && world.now - run.began > 14 * TimeSpan.second
        return mayGiveUp || run.hasMetVoucher || hasHeardAllSeeds(host, world)
            ? nil : "\(host.name) loads an old store, although a seed may know better"
    }

    private func judge(
        _ outcome: Outcome, to request: PendingRequest, of host: Host, _ world: World
    )
        -> String?
    {
        if case .client = request.request, host.isWaiting, Delivery.code(outcome) != -500 {
            return "\(host.name) serves a client while it waits"
        }
        switch outcome {
        case .exchanged(.changes(let reply)) where reply.past.hasHistory: break
        case .exchanged(.entries(let differences)) where differences.past?.hasHistory == true: break
        default: return nil
        }
        guard mayVouch(host, world) else { return "\(host.name) claims history that it lacks" }
        vouchers.insert(host.index)
        // Other tombstones displace at most half of the past's.
        let hasCopied = runs[host.index]?.hasMetVoucher == true
        guard world.options.faults.contains(.oldStores), !world.options.hasRestarts, hasCopied,
            !isGhostAdmitted, runs[host.index]?.hasLoaded == false,
            host.own?.read({ $0.tombstoneCount }) ?? 0 < Backstory.tombstonesMax / 2
        else { return nil }
        return "\(host.name) claims history without the tombstones"
    }

    private func judgePast(_ world: World) -> String? {
        let isOutage = world.options.faults.contains(.longOutage)
        // After an outage, only the stores of the other hosts have the ghost's tombstone.
        let keepers = world.hosts.dropLast().filter {
            !emptied.contains($0.index) && ($0.index > 0 || !world.options.seed.isMultiple(of: 3))
        }
        for host in world.hosts {
            if host.isWaiting { return "\(host.name) still waits for its seeds" }
            if world.instance(Backstory.ghost, on: host) != nil,
                isOutage ? !keepers.isEmpty : !isGhostAdmitted
            {
                return "\(host.name) lists an instance that was deregistered long ago"
            }
            for other in world.hosts.dropFirst()
            where isOutage && !emptied.contains(other.index)
                && world.instance(Backstory.heirloom(of: other), on: host) == nil
            {
                return "\(host.name) lacks what the store of \(other.name) has held"
            }
        }
        return nil
    }

    private func unstored(at host: Host, _ world: World) -> String? {
        guard let own = host.own, world.hasStore(host), own.read({ $0.unsavedCount }) == 0 else {
            return nil
        }
        for app in (0..<world.options.apps).map(Names.app) + [Tenant.app] {
            for instance in own.read({ $0.held(app) })?.instances ?? []
            where host.disk.rows[instance.key]?.record?.state == nil {
                return "the store of \(host.name) lacks \(Names.text(instance.key))"
            }
        }
        return nil
    }
}
