import DiscoveryCore

/// Checks that a held poll is answered at once after a change, and for no other reason before its
/// deadline. Also checks that a node has one waiter for each held poll, and no others.
final class WakeChecker: Checker {
    let name = "wake-ups"
    let seesSteps = true

    private struct Place: Hashable {
        let host: Int
        let incarnation: Int
        let key: InstanceKey
    }

    private struct Topic: Hashable {
        let host: Int
        let app: AppKey
    }

    private struct Timestamp: Hashable {
        let topic: Topic
        let incarnation: Int
        let value: Int64
    }

    /// The step of the world in which a process last gave out a timestamp.
    private var given: [Timestamp: Int] = [:]
    /// The content and status of each instance that a node holds, as a signature.
    private var contents: [Place: UInt64] = [:]
    /// When the content of an application last changed, and in which step of the world. The time is
    /// not enough: after a pause a node takes many requests at the same time.
    private var changes: [Topic: (time: TimeSpan, step: Int)] = [:]

    /// By host: the last step that began while the node withheld lists.
    private var withheld: [Int: Int] = [:]

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .noted(let host, let note): noted(note, host, world)
        case .answered(let host, _, let request, .apps(let views, missing: _)):
            let isEmpty = views.allSatisfy { $0.instanceCount == 0 }
            let latest = views.first?.latest ?? 0
            return woken(request, latest, isEmpty: isEmpty, host, world)
                ?? (isEmpty ? nil : repeated(request, latest, host, world))
        case .answered(let host, _, let request, .unchanged):
            return early(request, host, world)
        case .willStep(let host) where host.own?.node.withholdsLists == true:
            withheld[host.index] = world.stepCount
        case .scheduled(let host, let app):
            changes[Topic(host: host.index, app: app)] = (world.now, world.stepCount)
        case .ended: return leftBehind(world)
        default: break
        }
        return nil
    }

    private func noted(_ note: Note, _ host: Host, _ world: World) {
        switch note {
        case .added(let instance), .replaced(let instance):
            let place = place(host, instance.key)
            let content = Names.signature(instance.content, instance.status)
            if contents.updateValue(content, forKey: place) == content { return }
            change(instance.key, host, world)
        case .removed(let key), .evicted(let key, _, _), .evictedElsewhere(let key, _):
            contents[place(host, key)] = nil
            change(key, host, world)
        // A schedule gives no share to a zone without a healthy instance.
        case .livenessChanged(let key, _) where world.options.faults.contains(.schedules):
            change(key, host, world)
        default: break
        }
    }

    private func change(_ key: InstanceKey, _ host: Host, _ world: World) {
        let app = AppKey(packed: Array(key.packed[key.application.range]))
        changes[Topic(host: host.index, app: app)] = (world.now, world.stepCount)
    }

    private func place(_ host: Host, _ key: InstanceKey) -> Place {
        Place(host: host.index, incarnation: host.incarnation, key: key)
    }

    private func woken(
        _ request: PendingRequest, _ name: Int64, isEmpty: Bool, _ host: Host, _ world: World
    ) -> String? {
        guard case .client(.poll(let app, let latest, let zone, let hold)) = request.request,
            request.step < world.stepCount, !host.missedDeadline,
            withheld[host.index] ?? -1 < request.step
        else { return nil }
        // The client had this content already under another timestamp, perhaps from a node that is
        // ahead.
        let isOld = !LatestTimestamp.differ(name, latest)
        let held = host.clock.moment(at: world.now).monotonic - request.monotonic
        let changed = changes[Topic(host: host.index, app: Names.app(app))] ?? (.min / 2, .min)
        let what = "\(host.name) told a poll of app.\(app) after \(Trace.text(held)) s, "
        let age = world.now - changed.time
        if changed.step < request.step {
            return held < hold ? what + "and nothing had changed" : nil
        }
        // If a client has had instances from another node, it is told of an empty list at its
        // deadline.
        if isEmpty, held >= hold { return nil }
        // The poll's zone may have changed before the poll came, and only another zone since.
        guard zone.isEmpty, !isOld, age > TimeSpan.second else { return nil }
        return what + "of what had changed \(Trace.text(age)) s before"
    }

    /// Checks that a list gets no later timestamp while nothing changes.
    private func repeated(_ request: PendingRequest, _ value: Int64, _ host: Host, _ world: World)
        -> String?
    {
        guard case .client(.poll(let app, let latest, _, _)) = request.request else { return nil }
        let topic = Topic(host: host.index, app: Names.app(app))
        let step = given[Timestamp(topic: topic, incarnation: host.incarnation, value: latest)]
        given[Timestamp(topic: topic, incarnation: host.incarnation, value: value)] =
            world.stepCount
        guard let step, step > changes[topic]?.step ?? .min, value > latest,
            !LatestTimestamp.differ(value, latest)
        else { return nil }
        return "\(host.name) sent a poll of app.\(app) its own list again, and nothing had changed"
    }

    /// Checks that a poll is told that nothing has changed only at its deadline.
    private func early(_ request: PendingRequest, _ host: Host, _ world: World) -> String? {
        guard case .client(.poll(let app, _, _, let hold)) = request.request else { return nil }
        let held = host.clock.moment(at: world.now).monotonic - request.monotonic
        return held < hold
            ? "\(host.name) told a poll of app.\(app) after \(Trace.text(held)) s that nothing had"
                + " changed"
            : nil
    }

    private func leftBehind(_ world: World) -> String? {
        for host in world.hosts {
            guard let own = host.own else { continue }
            let polls = world.pending.values.count { request in
                guard request.host == host.index, request.incarnation == host.incarnation,
                    case .client(.poll) = request.request
                else { return false }
                return true
            }
            if own.node.waiterCount != polls {
                return "\(host.name) keeps \(own.node.waiterCount) waiters for \(polls) polls"
            }
        }
        return nil
    }
}
