import DiscoveryCore
import TestSupport
import Testing

/// When a node hands changes to a store that would like to rest, or that was read late.
@Suite struct StorePacingTests {
    private let test = TestNode { $0.hasStore = true }

    private func feed(_ inputs: Input...) {
        var batch = Batch()
        batch.inputs = inputs
        test.step(batch)
    }

    /// Leaves the store with nothing to write, and in a pause of an hour.
    private func rest() {
        feed(.restored(Transaction(time: test.now.wall)), .started)
        feed(.saved(isEmpty: false, pause: TimeSpan.hour))
    }

    private func drain(_ host: String) -> RequestID {
        let request = DrainRequest(
            env: Array("dev".utf8), appid: Array("a.b".utf8), zone: [], hostname: Array(host.utf8),
            length: TimeSpan.hour, isForced: true)
        return test.send { id, _ in .requested(id, .drain(request)) }
    }

    @Test func `no change waits longer than a second for a store that rests`() {
        rest()
        for host in 0..<2_500 { _ = test.register("h\(host)") }
        test.wait(TimeSpan.second - 1)
        #expect(test.saves.count == 1)
        test.wait(1)
        for _ in 0..<2 { feed(.saved(isEmpty: false, pause: TimeSpan.hour)) }
        #expect(test.saves.flatMap(\.rows).count == 2_500)
    }

    @Test func `a drain ends the pause, goes first, and is acknowledged once it is synced`() {
        rest()
        for host in 0..<2_500 { _ = test.register("h\(host)") }
        let request = drain("h7")
        #expect(test.saves.last?.rows.first?.key == key("h7").drain)
        #expect(test.answers[request] == nil)
        feed(.saved(isEmpty: false, pause: TimeSpan.hour))
        guard case .drained(let report)? = test.take(request) else {
            Issue.record("the drain is not acknowledged")
            return
        }
        #expect(report.isStored == true)
    }

    @Test(arguments: ["permanent", "1h"])
    func `a start invents no heartbeat for an instance that renews seldom`(lease: String) {
        rest()
        let metadata = [("discovery.check", "ttl=5m"), ("discovery.lease", lease)]
        let registration = Registration(
            key: key("a"), content: content(metadata: metadata), status: .up)
        test.send { id, _ in .requested(id, .register(registration)) }
        for _ in 0..<2 {
            let heard = test.now.wall
            for _ in 0..<100 {
                test.wait(TimeSpan.second)
                feed(.saved(isEmpty: false))
            }
            #expect(test.saves.flatMap(\.rows).last?.heard == heard)
            _ = test.renew("a")
        }
        #expect(test.saves.flatMap(\.rows).count <= 5)
    }

    @Test func `a node that stops does not wait for the pause`() {
        rest()
        _ = test.register("h1")
        feed(.stopping)
        #expect(test.saves.flatMap(\.rows).map(\.key) == [key("h1")])
    }

    @Test(arguments: [(10 * TimeSpan.second, ["old", "new"]), (2 * TimeSpan.minute, ["new"])])
    func `a store that is read late adds its drains, and instances only to a young node`(
        delay: TimeSpan, hosts: [String]
    ) {
        let start = test.now.wall
        feed(.started)
        test.wait(delay)
        _ = test.register("new")
        let drained = Record(
            key: key("new").drain, version: RecordVersion(at: start),
            kind: .rule(OperatorRule.drain(length: TimeSpan.hour, reason: [], author: [])))
        var stored = Transaction(
            time: start,
            rows: [record("old", version: RecordVersion(at: start)), drained].map {
                Transaction.Row(key: $0.key, record: $0, heard: start)
            })
        stored.events = [
            Event(
                kind: .registered, key: key("old"), version: RecordVersion(at: start), time: start)
        ]
        feed(.restored(stored), .saved(isEmpty: false))
        #expect(["old", "new"].filter { test.held($0) != nil } == hosts)
        #expect(test.held("new")?.isDrained == true)
        let next = test.saves.last
        #expect(next?.events.map(\.key) == [key("new")], "only what the store lacks")
        #expect(next?.rows.contains { $0.key == key("new") && $0.record != nil } == true)
    }
}
