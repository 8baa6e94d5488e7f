import DiscoveryHTTP
import Dispatch
import Synchronization
import TestSupport
import Testing

@testable import DiscoveryCommands

/// Which host names `discovery watch` may write.
@Suite struct HostNamesTests {
    /// A look-up of a name without an entry fails.
    private final class NameServer: Sendable {
        let entries = Mutex(["db": ["10.0.0.1"], "gone": []])

        @Sendable func resolve(_ name: String) -> Result<[String], CallFailure> {
            entries.withLock { $0[name] }.map { .success($0) }
                ?? .failure(.cannotResolve(reason: "the name server fails"))
        }
    }

    private let server = NameServer()
    private let retry = HostNames.retryNanoseconds

    @Test func `a verdict holds for 30 s`() {
        let names = HostNames(written: "", resolve: server.resolve)
        #expect(names.missing(among: ["db", "gone"], now: 0, seconds: 60) == ["gone"])
        server.entries.withLock { $0 = ["db": [], "gone": ["10.0.0.2"]] }
        #expect(names.missing(among: ["db", "gone"], now: retry - 1, seconds: 60) == ["gone"])
        #expect(names.missing(among: ["db", "gone"], now: retry, seconds: 60) == ["db"])
    }

    @Test func `a failed look-up keeps the last verdict, and admits no new name`() {
        let names = HostNames(written: "", resolve: server.resolve)
        #expect(names.missing(among: ["db", "gone"], now: 0, seconds: 60) == ["gone"])
        server.entries.withLock { $0 = [:] }
        let missing = names.missing(among: ["db", "gone", "new"], now: retry, seconds: 60)
        #expect(missing == ["gone", "new"])
    }

    @Test func `the file of an earlier watch holds the last verdicts`() {
        let names = HostNames(written: "server web-1.a:80; gone:80", resolve: server.resolve)
        let missing = names.missing(among: ["web-1.a", "web", "gone"], now: 0, seconds: 60)
        #expect(missing == ["web", "gone"])
    }

    @Test func `a slow look-up holds nothing up, and counts when it ends`() {
        let gate = DispatchSemaphore(value: 0)
        let names = HostNames(written: "") { _ in
            gate.wait()
            return .success(["10.0.0.1"])
        }
        #expect(names.missing(among: ["db"], now: 0, seconds: 0) == ["db"])
        gate.signal()
        #expect(eventually { names.missing(among: ["db"], now: 0, seconds: 0).isEmpty })
    }
}
