import DiscoveryCore
import TestSupport
import Testing

@testable import Simulator

/// Clusters whose nodes are of different releases.
@Suite struct ReleaseTests {
    /// Counts the requests between nodes from the moment at which all must agree.
    private final class Traffic: Checker {
        let name = "traffic"
        var requests: [String: Int] = [:]

        func see(_ observation: Observation, _ world: World) -> String? {
            guard world.phase == .settled, case .sent(_, let call) = observation else { return nil }
            var name = Signature.name(call.request)
            if case .exchange(.entries(let entries)) = call.request, entries.tombstonesAfter != nil
            {
                name = "tombstones"
            }
            requests[name, default: 0] += 1
            requests["records", default: 0] += LoopChecker.writes(of: call.request).count
            return nil
        }
    }

    @Test(arguments: [[.present, .later], [.later, .present]] as [[Release]])
    func `nodes change release one by one, and anti-entropy comes to rest half way`(
        releases: [Release]
    ) {
        var script: [(at: Int64, fault: Fault)] = (0..<6).map { (3, .act(provider: $0, .register)) }
        script += [(10, .stop(0)), (13, .act(provider: 0, .cancel)), (15, .start(0))]
        script += [(25, .crash(3)), (27, .act(provider: 1, .cancel)), (30, .start(3))]
        var options = Options.scripted(
            nodes: [3, 2], providers: 6, script: script.map { ($0 * TimeSpan.second, $1) })
        options.faults = [.releases]
        options.releases = { _, start in releases[start - 1] }
        let traffic = Traffic()
        let world = World(options, watchedBy: [traffic])
        #expect(world.run().map { "\($0)" } == nil)
        #expect(Set(world.hosts.map(\.release)) == Set(releases))
        for host in world.hosts {
            let held = world.providers.map { world.instance($0.key, on: host) != nil }
            #expect(held == [false, false, true, true, true, true])
        }
        #expect(traffic.requests["compare", default: 0] > 10)
        #expect(traffic.requests["entries"] == nil && traffic.requests["records"] == 0)
        // A node copies the tombstones once, when its first peer gets history.
        #expect(traffic.requests["tombstones", default: 0] < world.hosts.count)
    }

    @Test func `no seed with mixed releases loses a drain`() {
        for seed in 1...Rounds.of(20) as ClosedRange<UInt64> {
            var options = Options(seed: seed)
            for kind in [.releases, .stores, .drains] as [FaultKind] { options.add(kind) }
            options.limit(providers: 10, watchers: 5, seconds: 40)
            let result = Runner.run(options)
            if result.failure != nil { Issue.record("\(Runner.report(result))") }
        }
    }
}
