import DiscoveryBilibiliNodes
import DiscoveryCore

/// Checks the signs of life that nodes tell each other of: renewals and registrations of clients.
/// No node tells of one that no client gave, so an edit or an update prolongs no lease. In a
/// healthy network none is lost on the way to a node that needs it.
final class SignChecker: Checker {
    let name = "signs"

    private struct Sign {
        let time: TimeSpan
        let host: Host
        let incarnation: Int
    }

    private struct Road: Hashable {
        let from: Int
        let incarnation: Int
        let to: Int
    }

    /// The last sign of each instance: `given` even if the node did not take it, `taken` only if a
    /// node did.
    private var given: [InstanceKey: TimeSpan] = [:]
    private var taken: [InstanceKey: Sign] = [:]
    /// When a process last got an answer from another host.
    private var heard: [Road: TimeSpan] = [:]
    private var started: [Int: TimeSpan] = [:]

    /// Room for clocks that drift, and for duplicates of messages, which are at most three seconds
    /// late on each way.
    private static let slack = 10 * TimeSpan.second
    /// How long the nodes need to recover from the faults. By then old calls have timed out,
    /// unreachable nodes have been tried again, and what waited for them has been sent.
    private static let recovery = 8 * TimeSpan.second
    /// How long a sign is gathered and under way.
    private static let spreading = 2 * TimeSpan.second

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host): started[host.index] = world.now
        case .received(_, _, let request):
            if let key = SignChecker.sign(in: request) { given[key] = request.sent }
        case .answered(let host, _, let request, let answer):
            if case .exchanged(let reply) = answer { return claims(in: reply, host, world) }
            if Delivery.code(answer) == 0, let key = SignChecker.sign(in: request),
                request.arrived >= host.resumed + TimeSpan.second
            {
                taken[key] = Sign(
                    time: request.sent, host: host, incarnation: host.incarnation)
            }
        case .sent(let host, let call):
            if case .exchange(.changes(let changes)) = call.request {
                return claims(in: changes, host, world)
            }
        case .replied(let host, let call, let reply):
            if case .noAnswer(_) = reply.outcome { return nil }
            guard let target = world.host(at: call.address) else { return nil }
            heard[road(host, target)] = world.now
        case .noted(let host, .evicted(let key, let age, _)):
            return judge(key, age, host, world) ?? lost(key, host, world)
        case .noted(let host, .evictedElsewhere(let key, _)): return lost(key, host, world)
        default: break
        }
        return nil
    }

    private func road(_ host: Host, _ target: Host) -> Road {
        Road(from: host.index, incarnation: host.incarnation, to: target.index)
    }

    private static func sign(in request: PendingRequest) -> InstanceKey? {
        switch request.request {
        case .client(.register(let registration)): registration.key
        case .client(.renew(let key)): key
        default: nil
        }
    }

    // MARK: Signs that nodes tell of

    private func claims(in changes: Changes, _ host: Host, _ world: World) -> String? {
        for renewal in changes.renewals {
            let key = changes.key(of: renewal)
            if let what = judge(key, renewal.age, host, world) { return what }
        }
        return claims(in: changes.records, host, world)
    }

    private func claims(in reply: ExchangeReply, _ host: Host, _ world: World) -> String? {
        switch reply {
        case .changes(let reply): claims(in: reply.newer, host, world)
        case .entries(let differences): claims(in: differences.records, host, world)
        case .same, .digests, .groups, .later, .events, .eventSync, .consumers, .checkResponses,
            .zoneResults:
            nil
        }
    }

    private func claims(in records: [Record], _ host: Host, _ world: World) -> String? {
        for record in records {
            guard record.state != nil else { continue }
            if let what = judge(record.key, record.age, host, world) { return what }
        }
        return nil
    }

    /// Checks that the client did renew as recently as the node says. Messages that were under way
    /// for long make a renewal look more recent than it is. So do bilibili nodes, whose messages do
    /// not say when the client renewed.
    private func judge(
        _ key: InstanceKey, _ age: TimeSpan, _ host: Host, _ world: World
    ) -> String? {
        guard world.options.faults.isDisjoint(with: FaultKind.makingYounger), let sign = given[key],
            age + SignChecker.slack + 2 * world.longestTransit < world.now - sign
        else { return nil }
        return "\(host.name) tells that \(Names.text(key)) renewed \(Trace.text(age)) s ago, "
            + "which it did \(Trace.text(world.now - sign)) s ago"
    }

    // MARK: Lost signs

    private func lost(_ key: InstanceKey, _ host: Host, _ world: World) -> String? {
        // A renewal that was refused is not sent again.
        guard world.phase != .faults, world.options.bilibiliNodes.isEmpty,
            !world.options.faults.contains(.garbage),
            world.now - world.partitionEndedAt > SignChecker.recovery,
            world.providers.contains(where: { $0.key == key && $0.state == .alive }),
            let sign = taken[key], world.now - sign.time < world.options.lease * 2 / 3,
            world.now - sign.time > SignChecker.spreading,
            sign.host.isRunning, sign.host.incarnation == sign.incarnation,
            sign.host.zone == host.zone
        else { return nil }
        // A node that has restarted may not have been told before it has answered once.
        let heard = heard[road(sign.host, host)] ?? .min
        if sign.host !== host, heard < started[host.index] ?? .zero { return nil }
        return "\(host.name) evicted \(Names.text(key)), which renewed at \(sign.host.name) "
            + "\(Trace.text(world.now - sign.time)) s before"
    }
}

extension FaultKind {
    /// Faults that can make a node believe that an instance renewed later than it did.
    /// guarantees.md names delayed heartbeats, and leaves bilibili nodes out.
    static let makingYounger: Set<FaultKind> = [
        .bilibiliNodes, .garbage, .delays, .pauses, .stalls, .slowNodes, .halfOpen,
    ]
}
