import DiscoveryCore

/// "No unearned traffic": an instance that must pass first and never has is listed nowhere. An
/// instance that a node has taken out for its present failure stays out until the failure ends.
final class UnearnedChecker: Checker {
    let name = "unearned"
    let seesSteps = true

    private struct Failure: Hashable {
        let key: InstanceKey
        let version: RecordVersion
    }

    private let facts: Facts
    /// When the first node saw the failure, by the world's time.
    private var times: [Failure: TimeSpan] = [:]
    /// By host and instance: the time of the failure that the node has shown last.
    private var shown: [Int: [InstanceKey: TimeSpan]] = [:]
    /// By host and instance: the registration that the node held then.
    private var registrations: [Int: [InstanceKey: WallTime]] = [:]

    init(_ facts: Facts) { self.facts = facts }

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .started(let host): shown[host.index] = [:]
        case .noted(let host, .checksChanged(let key, let health)):
            guard
                ["503", "refuses connections"].contains(where: { health.reason.text.ends(with: $0) }
                )
            else { break }
            let failure = Failure(key: key, version: health.since)
            // What a starting node is the first to show comes from its store, and may be old.
            if times[failure] == nil, host.isListening { times[failure] = world.now }
            shown[host.index]?[key] = times[failure]
            registrations[host.index, default: [:]][key] = world.instance(key, on: host)?.registered
        case .stepped(let host):
            for change in facts.changes {
                if let what = judge(change, at: host, world) { return what }
            }
        default: break
        }
        return nil
    }

    private func judge(_ change: Facts.Change, at host: Host, _ world: World) -> String? {
        let provider = change.provider
        if change.to == .absent { shown[host.index]?[provider.key] = nil }
        guard change.to == .up else { return nil }
        let what = "\(host.name) lists \(Names.text(provider.key)), which"
        if provider.profile.service == .hanging { return "\(what) has never passed" }
        // A heartbeat ends the refusal of a port, and a delayed one looks younger than it is.
        let isByLease = !provider.profile.hasChecks && !provider.profile.isPermanent
        let mayDelay =
            !world.options.hasPlainLinks
            || !world.options.faults.isDisjoint(with: [.pauses, .slowLinks])
        // So does a registration that the node had missed, because it may be of another process.
        let registered = world.instance(provider.key, on: host)?.registered
        if isByLease, mayDelay || registered != registrations[host.index]?[provider.key] {
            return nil
        }
        guard let seen = shown[host.index]?.removeValue(forKey: provider.key),
            // A result that was under way when the failure began says nothing of it.
            facts.failingSince[provider.index] ?? .max < seen - 5 * TimeSpan.millisecond
        else { return nil }
        return "\(what) has failed ever since it was taken out"
    }
}

extension [UInt8] {
    fileprivate func ends(with text: String) -> Bool {
        suffix(text.utf8.count).elementsEqual(text.utf8)
    }
}
