import DiscoveryCore
import TestSupport
import Testing

/// What polls may cost: memory while they wait, and the time of one step.
struct PollLimitTests {
    @Test func `names that clients make up cost memory only while they wait`() {
        let test = TestNode()
        let ids = (0..<100).map { test.poll([("made.up.\($0)", 0)]) }
        #expect(test.node.applicationCount == 100)
        for id in ids[..<50] { test.hangUp(id) }
        #expect(test.node.applicationCount == 50)
        test.wait(31 * TimeSpan.second)
        #expect(test.node.applicationCount == 0 && test.node.waiterCount == 0)
    }

    @Test func `ten thousand waiters are told in slices, nobody twice and nobody left`() {
        let test = TestNode { $0.wakesPerStepMax = 512 }
        _ = test.register("h1")
        let latest = test.latest()
        let ids = (0..<2_000).map { _ in test.poll([("a.b", latest)]) }
        _ = test.register("h2")
        #expect(test.node.waiterCount == 2_000 - 512)
        #expect(test.node.nextDeadline == .min)
        #expect(test.renew("h1")?.code == 0, "renewals get in between")
        while test.node.nextDeadline == .min { test.tick() }
        #expect(test.node.waiterCount == 0)
        for id in ids { #expect(test.take(id)?.view?.hosts == ["h1", "h2"]) }
    }

    @Test func `a small app does not wait for all waiters of a large one`() {
        let test = TestNode { $0.wakesPerStepMax = 4 }
        let crowd = (0..<40).map { _ in test.poll([("a.b", 0)]) }
        let small = test.poll([("small", 0)])
        _ = test.register("h1")
        _ = test.register("h2", app: "small")
        test.tick()
        #expect(test.take(small)?.view?.hosts == ["h2"])
        test.wait(0)
        for id in crowd { #expect(test.take(id)?.view?.hosts == ["h1"]) }
    }

    @Test func `a list that waits to be sent can be read again in its newest version`() throws {
        let test = TestNode()
        _ = test.register("h1")
        let view = try #require(test.take(test.poll([("a.b", 0)]))?.view)
        _ = test.register("h2")
        let newest = test.node.newest(view, at: test.now.monotonic)
        #expect(newest.hosts == ["h1", "h2"])
    }

    @Test func `waiters that leave in the middle of a sliced wake-up tear nothing`() {
        let test = TestNode { $0.wakesPerStepMax = 4 }
        _ = test.register("h1")
        let latest = test.latest()
        let ids = (0..<40).map { _ in test.poll([("a.b", latest)]) }
        _ = test.register("h2")
        for id in ids[4..<20] { test.hangUp(id) }
        _ = test.register("h3")
        test.wait(TimeSpan.second)
        for id in ids[20...] { #expect(test.take(id)?.code == 0) }
        #expect(test.node.waiterCount == 0)
        #expect(test.node.statistics.wokenByHangUp + test.node.statistics.wokenByChange == 40)
    }

    /// Defect: who polled for enough names that he had made up kept everybody else from polling.
    @Test func `what polls wait for is no limit for others, and counts as memory`() {
        let test = TestNode { $0.instanceBytesMax = 10_000 }
        let before = test.node.byteCount
        let names = test.poll((0..<100).map { ("made.up.\($0)", 0) })
        #expect(test.take(names) == nil)
        #expect(test.node.byteCount > before + 100 * 300)
        #expect(test.take(test.poll([("another", 0)])) == nil)
        #expect(test.register("h1", app: "real")?.code == 0, "they are counted apart")
        test.hangUp(names)
        #expect(test.node.byteCount < before + 2_000)
    }

    @Test func `an answer that would be too large is given in parts`() throws {
        let test = TestNode { $0.answerInstancesMax = 25 }
        for app in ["x", "y", "z"] {
            for host in 0..<10 { _ = test.register("h\(host)", app: app) }
        }
        let first = test.poll([("x", 0), ("y", 0), ("z", 0)])
        guard case .apps(let views, let missing)? = test.take(first) else {
            Issue.record("not answered")
            return
        }
        #expect(views.count == 2 && missing.isEmpty)
        let next = test.poll([("x", views[0].latest), ("y", views[1].latest), ("z", 0)])
        #expect(test.take(next)?.view?.hosts.count == 10)
        let all = test.send { id, batch in
            let apps = batch.store(apps: ["x", "y", "z"].map { (appKey($0), 0) })
            return .requested(id, .query(Query(.apps(apps))))
        }
        guard case .refused(.invalid, let message)? = test.take(all) else {
            Issue.record("a fetchs of any size was put together")
            return
        }
        #expect(message.contains("fewer"))
    }

    @Test func `polls whose time ends together are answered in slices`() {
        let test = TestNode { $0.wakesPerStepMax = 10 }
        for _ in 0..<25 { _ = test.poll([("a.b", 0)]) }
        test.now.monotonic += 31 * TimeSpan.second
        test.tick()
        #expect(test.node.waiterCount == 15)
        test.wait(0)
        #expect(test.node.waiterCount == 0)
    }

    private let manyApps: [(String, Int64)] = (0..<200).map { ("app.\($0)", 0) }

    @Test func `polls for hundreds of apps do not wake or end all in one step`() {
        let test = TestNode()
        for _ in 0..<10 { _ = test.poll(manyApps) }
        _ = test.register("h1", app: "app.0")
        #expect(test.node.waiterCount == 7)
        test.wait(0)
        for _ in 0..<10 { _ = test.poll(Array(manyApps.dropFirst())) }
        test.now.monotonic += 31 * TimeSpan.second
        test.tick()
        #expect(test.node.waiterCount == 7)
        test.wait(0)
        #expect(test.node.waiterCount == 0)
    }

    @Test func `polls for hundreds of apps that hang up together are forgotten in slices`() {
        let test = TestNode()
        var batch = Batch()
        batch.inputs = (0..<30).map { _ in .clientLeft(test.poll(manyApps)) }
        test.step(batch)
        #expect(test.node.waiterCount == 9)
        test.wait(0)
        #expect(test.node.waiterCount == 0 && test.node.applicationCount == 0)
    }
}
