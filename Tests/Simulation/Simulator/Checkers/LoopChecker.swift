import DiscoveryBilibiliNodes
import DiscoveryCore

/// Checks that no node passes on too much. What another node of its zone has told it goes to
/// nobody, and what another zone has told it goes to no other zone. And nothing is sent more often
/// than it was written here, asked for, or lost on the way. An update that takes an instance out
/// may bring the other instances of its app to the other zones once more. A process that has
/// loaded no store may be sent each lasting tombstone once.
///
/// Counted per instance and not per version, because a node sends the newest version that it holds
/// by then.
final class LoopChecker: Checker {
    let name = "loops"

    private struct Holder: Hashable {
        let host: Int
        let incarnation: Int
        let key: InstanceKey
    }

    /// The way from a process to a node of its zone, or to another zone as a whole.
    private struct Road: Hashable {
        let host: Int
        let incarnation: Int
        let to: Int

        init(from host: Host, to target: Host) {
            self.host = host.index
            incarnation = host.incarnation
            to = host.zone == target.zone ? target.index : -1 - target.zone
        }
    }

    private struct Lane: Hashable {
        let road: Road
        let key: InstanceKey
    }

    /// How often a client wrote the instance, and how often another zone told of it.
    private var written: [Holder: Int] = [:]
    private var toldByZone: [Holder: Int] = [:]
    /// By host and app: the updates that may have taken an instance out.
    private var withdrawals: [Int: [AppKey: Int]] = [:]
    /// Failed calls. After each of them something may be sent again.
    private var failures: [Road: Int] = [:]
    private var asked: [Lane: Int] = [:]
    private var sent: [Lane: Int] = [:]
    /// Like `sent`, but counted only once all nodes agree and little is written. Finds nodes that
    /// tell each other the same again and again, each time with a reason.
    private var sentAtRest: [Lane: Int] = [:]
    private static let restMax = 20
    /// The nodes through which a zone was told. Each of them may be told what the one before was.
    private var contacts: [Lane: [Int]] = [:]

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .received(let host, _, let request): received(request, host)
        case .replied(let host, let call, let reply): replied(host, call, reply, world)
        case .sent(let host, let call): return sent(call, host, world)
        // The instance has a new version, as if its client had written.
        case .noted(let host, .survivedCancel(let instance)),
            .noted(let host, .reinstated(let instance)):
            written[holder(host, instance.key), default: 0] += 1
        // The update may have waited in a backlog of the node.
        case .noted(let host, .added(let instance)), .noted(let host, .replaced(let instance)):
            guard instance.ownStatus != .up else { break }
            withdrawals[host.index, default: [:]][instance.key.app, default: 0] += 1
        default: break
        }
        return nil
    }

    private func received(_ request: PendingRequest, _ host: Host) {
        switch request.request {
        case .left: break
        case .client(.register(let registration)):
            written[holder(host, registration.key), default: 0] += 1
        case .client(.cancel(let key)): written[holder(host, key), default: 0] += 1
        case .client(.set(let change)):
            written[holder(host, change.key), default: 0] += 1
            if change.status != .up {
                withdrawals[host.index, default: [:]][change.key.app, default: 0] += 1
            }
        case .client: break
        case .peer(let peer):
            for (key, isSameZone) in LoopChecker.writes(of: peer) where !isSameZone {
                toldByZone[holder(host, key), default: 0] += 1
            }
        }
    }

    private func holder(_ host: Host, _ key: InstanceKey) -> Holder {
        Holder(host: host.index, incarnation: host.incarnation, key: key)
    }

    private func replied(_ host: Host, _ call: NodeCall, _ reply: PeerAnswer, _ world: World) {
        guard let target = world.host(at: call.address) else { return }
        let road = Road(from: host, to: target)
        func ask(_ key: InstanceKey) { asked[Lane(road: road, key: key), default: 0] += 1 }
        func learn(_ record: Record) {
            ask(record.key)
            if target.zone != host.zone { toldByZone[holder(host, record.key), default: 0] += 1 }
        }
        switch (call.request, reply.outcome) {
        case (_, .noAnswer), (_, .unable), (_, .refused), (_, .notAdmitted):
            failures[road, default: 0] += 1
        // Something between the nodes has answered, so the peer counts as unreachable.
        case (.nodes, .answered(let code, _)) where code != 0: failures[road, default: 0] += 1
        case (.exchange(.changes(let changes)), .exchanged(.changes(let reply))):
            for index in reply.wanted where Int(index) < changes.renewals.count {
                ask(changes.key(of: changes.renewals[Int(index)]))
            }
            for record in reply.newer { learn(record) }
        case (_, .exchanged(.entries(let differences))):
            for key in differences.wanted { ask(key) }
            for record in differences.records { ask(record.key) }
        case (.write(let write), .answered(let code, let record)) where code != 0:
            ask(write.key)
            if let record { learn(record) }
        case (.set(let changes, _, _), .answered(let code, _)) where code != 0:
            for change in changes { ask(change.key) }
        case (.fetchAll, .all):
            // A comparison with a bilibili node may find that any instance is missing there.
            for provider in world.providers { ask(provider.key) }
        case (.exchange(.changes), .exchanged): failures[road, default: 0] += 1
        default: break
        }
    }

    private func sent(_ call: NodeCall, _ host: Host, _ world: World) -> String? {
        guard let target = world.host(at: call.address) else { return nil }
        let road = Road(from: host, to: target)
        let isNear = host.zone == target.zone
        for (key, isSameZone) in LoopChecker.writes(of: call.request) {
            // A node may tell of its own instance at any time.
            if key.packed[key.appid.range].elementsEqual(BilibiliNode.nodesAppID) { continue }
            // No checker sees the neighbour's writes.
            if key.app == Neighbour.twinKey.app { continue }
            let lane = Lane(road: road, key: key)
            sent[lane, default: 0] += 1
            if world.phase == .settled, !isDisputed(key, world) {
                sentAtRest[lane, default: 0] += 1
            }
            if contacts[lane]?.last != target.index {
                contacts[lane, default: []].append(target.index)
            }
            let what = "\(host.name) sent \(Names.text(key)) to \(target.name) "
            if sentAtRest[lane] ?? 0 > LoopChecker.restMax { return what + "again and again" }
            if isSameZone != isNear { return what + "as if their zones were other ones" }
            let holder = holder(host, key)
            let passedOn = isNear ? toldByZone[holder] : withdrawals[host.index]?[key.app]
            let allowed =
                (written[holder] ?? 0) + (passedOn ?? 0)
                + (failures[road] ?? 0) + (asked[lane] ?? 0) + (contacts[lane]?.count ?? 1) - 1
            if let count = sent[lane], count > allowed {
                return what + "for the \(count). time, with reasons for \(allowed)"
            }
        }
        return nil
    }

    /// Whether nodes disagree about an instance for good reason. One node has evicted it and
    /// another protects it, so every comparison asks for it, and it is sent in vain. With a small
    /// outbox there is a comparison every second.
    private func isDisputed(_ key: InstanceKey, _ world: World) -> Bool {
        guard world.options.outboxMax != nil else { return false }
        return world.providers.contains { $0.key == key && $0.state != .alive }
    }

    /// The writes in a request, without renewals.
    static func writes(
        of request: NodeRequest
    ) -> [(key: InstanceKey, isSameZone: Bool)] {
        switch request {
        case .nodes, .fetchAll: []
        case .set(let changes, _, let isSameZone): changes.map { ($0.key, isSameZone) }
        case .write(let write):
            if case .renew = write.action { [] } else { [(write.key, write.isSameZone)] }
        case .exchange(.changes(let changes)):
            changes.records.map { ($0.key, changes.isSameZone) }
        case .exchange: []
        }
    }
}
