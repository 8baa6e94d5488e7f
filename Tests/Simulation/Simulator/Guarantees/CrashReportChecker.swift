import DiscoveryBilibiliNodes
import DiscoveryCore

/// "No unearned traffic" for instances with a lease: a node that has shown a crash lists the
/// instance again only after the provider has called some node. Such a call does end the crash, and
/// a crashed instance never counts for self-preservation.
final class CrashReportChecker: Checker {
    let name = "crash-reports"
    let seesSteps = true

    private struct Report: Hashable {
        let provider: Int
        let registered: WallTime
        let version: RecordVersion
    }

    /// A report that one node has shown.
    private struct Showing {
        let report: Report
        let since: TimeSpan
        var isCurrent = true
    }

    /// When each of these things last happened to one provider.
    private struct History {
        /// A node got a registration or a heartbeat from the provider.
        var called = TimeSpan.min
        /// The port refused for the first time since such a call.
        var refused = TimeSpan.min
        /// A node got the provider's record or heartbeat from a peer.
        var passedOn = TimeSpan.min
        /// The value of `passedOn` when a probe found the port open.
        var passedOnWhileOpen = TimeSpan.min
        /// A node got a heartbeat or a registration in the protocol of bilibili nodes.
        var relayed = TimeSpan.min
        /// A node that showed a report got a call.
        var ending: (report: Report, time: TimeSpan, host: Host, incarnation: Int)?
    }

    private static let spreading = 2 * TimeSpan.second
    /// A bilibili node does not say how old a heartbeat is, so a heartbeat this late counts as new.
    private static let relayTime = 4 * TimeSpan.second

    private var histories: [Int: History] = [:]
    /// When the port began to refuse, and when the first node showed the report.
    private var origins: [Report: (refused: TimeSpan, shown: TimeSpan)] = [:]
    /// By host and provider.
    private var showings: [Int: [Int: Showing]] = [:]
    /// The hosts that have restarted, and have yet to load their stores.
    private var loading: Set<Int> = []

    func see(_ observation: Observation, _ world: World) -> String? {
        switch observation {
        case .called(let host, let index): noteCall(of: index, at: host, world)
        case .probed(_, let index, let result), .checkedPort(let index, let result):
            note(result, of: index, world)
        case .received(_, _, let request):
            if case .peer(let peer) = request.request { note(peer, world) }
        case .replied(_, _, let reply): note(reply.outcome, world)
        case .stopped(let host):
            showings[host.index] = showings[host.index]?.filter {
                world.hasSaved(since: $0.value.since, at: host)
            }
            loading.insert(host.index)
        case .judged(let host, let verdict):
            loading.remove(host.index)
            if verdict != .load { showings[host.index] = nil }
        case .stepped(let host) where host.isListening || !loading.contains(host.index):
            return judge(host, world)
        default: break
        }
        return nil
    }

    // MARK: What happens to providers

    private func noteCall(of index: Int, at host: Host, _ world: World) {
        histories[index, default: History()].called = world.now
        // Right after a pause, a request counts as being as old as the pause.
        guard let showing = showings[host.index]?[index], showing.isCurrent, host.isServing,
            world.now >= host.resumed + TimeSpan.second
        else { return }
        histories[index]?.ending = (showing.report, world.now, host, host.incarnation)
    }

    private func note(_ result: Probe.Result, of index: Int, _ world: World) {
        var history = histories[index] ?? History()
        if result == .open { history.passedOnWhileOpen = history.passedOn }
        // A report needs two refusals, and a call between them may end the report.
        if case .refused = result, history.called >= history.refused,
            history.refused < world.now - TimeSpan.second
        {
            history.refused = world.now
        }
        histories[index] = history
    }

    private func note(_ request: NodeRequest, _ world: World) {
        switch request {
        case .exchange(.changes(let changes)):
            stamp(\.passedOn, changes.records.map(\.key), world)
            // A digest in the place of the key may mean any provider.
            let hasKeys = changes.renewals.allSatisfy { $0.digest == nil }
            let keys = hasKeys ? changes.renewals.map(changes.key) : world.providers.map(\.key)
            stamp(\.passedOn, keys, world)
        case .write(let write):
            stamp(\.passedOn, [write.key], world)
            stamp(\.relayed, [write.key], world)
        default: break
        }
    }

    private func note(_ outcome: PeerAnswer.Outcome, _ world: World) {
        switch outcome {
        case .exchanged(.changes(let reply)) where !reply.heard.isEmpty:
            stamp(\.passedOn, world.providers.map(\.key), world)
        case .exchanged(.changes(let reply)): stamp(\.passedOn, reply.newer.map(\.key), world)
        case .exchanged(.entries(let found)): stamp(\.passedOn, found.records.map(\.key), world)
        case .answered(_, let record?): stamp(\.passedOn, [record.key], world)
        case .all: stamp(\.passedOn, world.providers.map(\.key), world)
        default: break
        }
    }

    private func stamp(
        _ event: WritableKeyPath<History, TimeSpan>, _ keys: [InstanceKey], _ world: World
    ) {
        for key in keys {
            guard let index = world.providerIndexes[key] else { continue }
            histories[index, default: History()][keyPath: event] = world.now
        }
    }

    // MARK: What nodes show

    private func judge(_ host: Host, _ world: World) -> String? {
        var (crashed, others) = (0, 0)
        for index in world.providers.indices where !world.providers[index].profile.isPermanent {
            guard let held = world.instance(world.providers[index].key, on: host) else {
                showings[host.index]?[index] = nil
                continue
            }
            let crash = world.providers[index].profile.crash(shownBy: held)
            if crash == nil { others += 1 } else { crashed += 1 }
            if crash == nil, showings[host.index]?[index] == nil { continue }
            if let what = judge(held, crash, of: index, at: host, world) {
                return "\(host.name) \(what)"
            }
        }
        guard crashed > 0, let own = host.own else { return nil }
        if world.instance(Successor.key, on: host) != nil { others += 1 }
        let env = String(decoding: Names.env, as: UTF8.self)
        return own.read { $0.leaseCounts(in: env) }.expected > others
            ? "\(host.name) counts a crashed instance for self-preservation" : nil
    }

    private func judge(
        _ held: Instance, _ crash: Health?, of index: Int, at host: Host, _ world: World
    ) -> String? {
        let history = histories[index] ?? History()
        showings[host.index]?[index]?.isCurrent = crash != nil
        if let crash {
            let report = Report(provider: index, registered: held.registered, version: crash.since)
            if origins[report] == nil { origins[report] = (history.refused, world.now) }
            if showings[host.index]?[index]?.report != report {
                showings[host.index, default: [:]][index] = Showing(
                    report: report, since: world.now)
            }
            if isOver(report, history, at: host, world) {
                return "shows \(Names.text(held.key)) as crashed, although its provider has called"
            }
        }
        guard held.status == .up, host.isListening,
            let report = showings[host.index]?.removeValue(forKey: index)?.report,
            // guarantees.md: a registration that the node had missed may be of another process.
            report.registered == held.registered
        else { return nil }
        let refused = refusal(behind: report, world)
        // guarantees.md names the late heartbeat at an open port, and leaves bilibili nodes out.
        if max(history.called, history.passedOnWhileOpen) >= refused
            || history.relayed >= refused + Self.relayTime
        {
            return nil
        }
        return "lists \(Names.text(held.key)) again, whose provider has not called since its port "
            + "refused \(Trace.text(world.now - refused)) s ago"
    }

    /// guarantees.md: clocks order the writes of separated nodes. So with wrong clocks, the end of
    /// an earlier report can outrank this report.
    private func refusal(behind report: Report, _ world: World) -> TimeSpan {
        let areClocksRight = world.options.faults.isDisjoint(with: NewestWriteChecker.reordering)
        let rivals = origins.filter { other, _ in
            areClocksRight
                ? other == report
                : other.provider == report.provider && other.registered == report.registered
        }
        return rivals.values.map(\.refused).min() ?? .min
    }

    /// A call ends a report at once where it arrives, and soon everywhere in a healthy network.
    private func isOver(_ report: Report, _ history: History, at host: Host, _ world: World) -> Bool
    {
        guard let ending = history.ending else { return false }
        if ending.report == report, ending.host === host, ending.incarnation == host.incarnation {
            return true
        }
        return world.options.isPrompt && world.options.outboxMax == nil
            && world.now > ending.time + Self.spreading
            && origins[report]?.shown ?? .max < ending.time - TimeSpan.second
    }
}

extension Profile {
    /// Without checks, only a refused connection makes an instance fail.
    fileprivate func crash(shownBy instance: Instance) -> Health? {
        instance.conditions.crash
            ?? (isByLease && instance.liveness == .failing ? instance.conditions.health : nil)
    }
}
