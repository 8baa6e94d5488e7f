import DiscoveryCore

/// "No unearned traffic": an instance that must pass first and never has is listed nowhere. An
/// instance that a node has taken out for its present failure stays out until the failure ends.
/// `CrashReportChecker` judges the instances that have only a lease.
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
    /// By host and instance: when the failure that the node has shown last was first seen, and
    /// when this node showed it.
    private var shown: [Int: [InstanceKey: (seen: TimeSpan, since: TimeSpan)]] = [:]

    init(_ facts: Facts) { self.facts = facts }

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .stopped(let host):
            shown[host.index] = shown[host.index]?.filter {
                world.hasSaved(since: $0.value.since, at: host)
            }
        case .noted(let host, .checksChanged(let key, let health)):
            guard
                ["503", "refuses connections"].contains(where: { health.reason.text.ends(with: $0) }
                )
            else { break }
            let failure = Failure(key: key, version: health.since)
            // What a starting node is the first to show comes from its store, and may be old.
            if times[failure] == nil, host.isListening {
                times[failure] = time(of: health, shownAt: host, world)
            }
            shown[host.index, default: [:]][key] = times[failure].map { ($0, world.now) }
        case .noted(let host, .added(let instance)) where host.isListening:
            // guarantees.md: a registration may be of another process. This node has no other.
            shown[host.index]?[instance.key] = nil
        case .stepped(let host):
            for change in facts.changes {
                if let what = judge(change, at: host, world) { return what }
            }
        default: break
        }
        return nil
    }

    /// A report with only a new reason shows first at a node that had missed the earlier report.
    private func time(of report: Health, shownAt host: Host, _ world: World) -> TimeSpan {
        let observer = world.host(at: String(decoding: report.observer, as: UTF8.self))
        guard let observer, observer !== host else { return world.now }
        return world.now - max(.zero, observer.clock.moment(at: world.now).wall - report.since.time)
    }

    private func judge(_ change: Facts.Change, at host: Host, _ world: World) -> String? {
        let provider = change.provider
        if change.to == .absent { shown[host.index]?[provider.key] = nil }
        guard change.to == .up, !provider.profile.isByLease else { return nil }
        let what = "\(host.name) lists \(Names.text(provider.key)), which"
        if provider.profile.service == .hanging { return "\(what) has never passed" }
        guard let seen = shown[host.index]?.removeValue(forKey: provider.key)?.seen,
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
