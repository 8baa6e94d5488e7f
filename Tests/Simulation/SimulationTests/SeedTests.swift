import Foundation
import TestSupport
import Testing

@testable import Simulator

/// Hundreds of clusters under random faults. They need the build of `OPTIMISED=1`.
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

    @Test func `no drain is lost, and all nodes agree about them`() {
        for seed in 1...60 as ClosedRange<UInt64> {
            var options = Options(seed: seed)
            for kind in [.stores, .drains] as [FaultKind] { options.add(kind) }
            options.limit(providers: 10, watchers: 5, seconds: 40)
            let result = Runner.run(options)
            if result.failure != nil { Issue.record("\(Runner.report(result))") }
        }
    }

    @Test func `traffic rules hold, and no evacuation empties an app`() {
        for seed in 1...60 as ClosedRange<UInt64> {
            var options = Options(seed: seed)
            options.add(.traffic)
            options.limit(providers: 10, watchers: 5, seconds: 40)
            let result = Runner.run(options)
            if result.failure != nil { Issue.record("\(Runner.report(result))") }
        }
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

    @Test(arguments: [FaultKind.kills, .checks, .edits, .ports, .lastHeartbeats, .restarts])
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
