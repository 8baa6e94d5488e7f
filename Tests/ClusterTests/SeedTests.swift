import Foundation
import TestSupport
import Testing

@testable import Simulator

/// Hundreds of clusters under random faults. They need the optimised build of `make test-all`.
@Suite(.slow) struct SeedTests {
    @Test(arguments: 0..<4)
    func `no seed breaks a promise`(part: UInt64) {
        for seed in 1 + part * 60...60 + part * 60 {
            var options = Options(seed: seed)
            // A debug build is slow; `make simulate` takes them whole.
            options.limit(providers: 10, watchers: 5, seconds: 40)
            let result = Runner.run(options)
            if result.failure != nil { Issue.record("\(Runner.report(result))") }
        }
    }

    @Test func `a restart takes the services of a new machine for no heirs`() {
        let result = Runner.run(Options(seed: 2004))
        #expect(result.failure == nil, "\(Runner.report(result))")
    }

    /// A page of conclusions for a follower that was replaced; a report that was long in transit; a
    /// report that waits for a run in another zone.
    @Test(arguments: [2419, 2344, 3989] as [UInt64])
    func `a late message about checks does no harm`(seed: UInt64) {
        let result = Runner.run(Options(seed: seed))
        #expect(result.failure == nil, "\(Runner.report(result))")
    }

    /// A heartbeat at a node with an older version; many indirect checks over a long link.
    @Test(arguments: [8152, 10137] as [UInt64])
    func `a healthy instance returns in time after a partition`(seed: UInt64) {
        let result = Runner.run(Options(seed: seed))
        #expect(result.failure == nil, "\(Runner.report(result))")
    }

    @Test func `a rule outlives the old store that its node has started from`() {
        let result = Runner.run(Options(seed: 13798))
        #expect(result.failure == nil, "\(Runner.report(result))")
    }

    @Test func `two releases do not fight over an evacuation at Go nodes`() {
        let result = Runner.run(Options(seed: 648))
        #expect(result.failure == nil, "\(Runner.report(result))")
    }

    /// In doubt at all nodes; at the owner alone; after a peer has passed for an earlier release.
    @Test(arguments: [1676, 5944, 4251] as [UInt64])
    func `the silent check of an earlier machine keeps no new one out`(seed: UInt64) {
        let result = Runner.run(Options(seed: seed))
        #expect(result.failure == nil, "\(Runner.report(result))")
    }

    @Test func `a node of another zone removes no check of a machine`() {
        let result = Runner.run(Options(seed: 3490))
        #expect(result.failure == nil, "\(Runner.report(result))")
    }

    @Test func `a file that an evacuation trims gets another timestamp`() {
        var options = Options(seed: 5016)
        options.add(.traffic)
        let result = Runner.run(options)
        #expect(result.failure == nil, "\(Runner.report(result))")
    }

    @Test func `no drain is lost, and all nodes agree about them`() {
        for seed in 1...60 as ClosedRange<UInt64> {
            var options = Options(seed: seed)
            for kind in [.stores, .drains] as [FaultKind] { options.add(kind) }
            options.limit(providers: 10, watchers: 5, seconds: 40)
            let result = Runner.run(options)
            if result.failure != nil { Issue.record("\(Runner.report(result))") }
        }
    }

    @Test func `traffic orders hold, and no evacuation empties an app`() {
        for seed in 1...60 as ClosedRange<UInt64> {
            var options = Options(seed: seed)
            options.add(.traffic)
            options.limit(providers: 10, watchers: 5, seconds: 40)
            let result = Runner.run(options)
            if result.failure != nil { Issue.record("\(Runner.report(result))") }
        }
    }

    @Test func `a node's earlier pass does not undo the refusal of a port`() {
        let result = Runner.run(Options(seed: 11_594))
        #expect(result.failure == nil, "\(Runner.report(result))")
    }

    @Test func `machines without power attract no traffic`() {
        for seed in 1...40 as ClosedRange<UInt64> {
            var options = Options(seed: seed)
            options.add(.outages)
            options.limit(providers: 12, watchers: 2)
            let result = Runner.run(options)
            if result.failure != nil { Issue.record("\(Runner.report(result))") }
        }
    }

    @Test(arguments: [FaultKind.kills, .checks])
    func `crashed and failing providers are found, and no healthy one`(kind: FaultKind) {
        for seed in 1...40 as ClosedRange<UInt64> {
            var options = Options(seed: seed)
            options.add(kind)
            options.limit(providers: 10, watchers: 3, seconds: 60)
            let result = Runner.run(options)
            if result.failure != nil { Issue.record("\(Runner.report(result))") }
        }
    }

    @Test(arguments: [FaultKind.slowLinks, .thinLinks, .brokenNode, .correctedClock])
    func `the guarantees hold where things work badly`(kind: FaultKind) {
        for seed in 1...10 as ClosedRange<UInt64> {
            var options = Options(seed: seed)
            options.add(kind)
            let result = Runner.run(options)
            if result.failure != nil { Issue.record("\(Runner.report(result))") }
        }
    }

    @Test func `a node that has missed an open port still learns of its time-out`() {
        let result = Runner.run(Options(seed: 1841))
        #expect(result.failure == nil, "\(Runner.report(result))")
    }

    @Test func `a failure that the checking node has forgotten ends at the other nodes too`() {
        let result = Runner.run(Options(seed: 7019))
        #expect(result.failure == nil, "\(Runner.report(result))")
    }

    @Test(arguments: [156, 229, 339] as [UInt64])
    func `a node that reads a time-out in a log shows the reason of its zone`(seed: UInt64) {
        let result = Runner.run(Options(seed: seed))
        #expect(result.failure == nil, "\(Runner.report(result))")
    }

    @Test func `the same seed gives the same trace in two processes`() async throws {
        var digests: Set<String> = []
        for _ in 0..<2 {
            let result = await #expect(
                processExitsWith: .success, observing: [\.standardOutputContent]
            ) {
                // Dictionaries are ordered differently in each process.
                var digest: UInt64 = 0
                for seed in 1...20 as ClosedRange<UInt64> {
                    digest = digest &* 31 &+ Runner.run(Options(seed: seed)).digest
                }
                FileHandle.standardOutput.write(Data("digest \(digest)\n".utf8))
            }
            let bytes = try #require(result?.standardOutputContent)
            let text = String(decoding: bytes, as: UTF8.self)
            digests.insert(
                try #require(
                    text.split(separator: "\n").last { $0.hasPrefix("digest") }.map(String.init)))
        }
        #expect(digests.count == 1, "\(digests)")
    }
}
