import DiscoveryCore
import TestSupport
import Testing

/// Whole lists of large apps go out at the pace of their cost.
@Suite final class WatchThrottleTests {
    private let test = TestNode()
    private var polls: [RequestID] = []
    private var changes = 0
    private let millisecond = TimeSpan.millisecond

    /// Instances of 10 KB, so that few of them make a large list.
    private func fill(_ count: Int, consumers: Int, _ options: Query.Wait.Options = []) {
        for index in 0..<count {
            _ = test.register(
                "h\(index)", metadata: [("pad", String(repeating: "x", count: 10_000))])
        }
        let latest = test.latest()
        polls = (0..<consumers).map { _ in test.poll([("a.b", latest)], options) }
    }

    private func change() {
        changes += 1
        _ = test.register("changing", release: "\(changes)")
    }

    /// Changes the app every 50 ms for 5 s, while the consumers poll again at once. Returns the
    /// lists that each has got, and how long a change has waited for one at most.
    private func deploy(_ options: Query.Wait.Options = []) -> (lists: Int, delay: TimeSpan) {
        var (lists, delay) = (0, TimeSpan.zero)
        var behindSince = [Instant?](repeating: nil, count: polls.count)
        for step in 0..<120 {
            if step < 100 {
                change()
                behindSince = behindSince.map { $0 ?? test.now.monotonic }
            }
            for index in polls.indices {
                guard let view = test.take(polls[index])?.view else { continue }
                delay = max(delay, test.now.monotonic - (behindSince[index] ?? test.now.monotonic))
                (lists, behindSince[index]) = (lists + 1, nil)
                polls[index] = test.poll([("a.b", view.latest)], options)
            }
            test.wait(50 * millisecond)
        }
        #expect(behindSince.allSatisfy { $0 == nil }, "all are up to date at the end")
        return (lists / polls.count, delay)
    }

    @Test func `a small app notices nothing, however many consumers it has`() {
        fill(3, consumers: 30)
        #expect(deploy() == (100, 0))
    }

    @Test(
        arguments: [([], 8...10), (.isCompressed, 20...60)]
            as [(Query.Wait.Options, ClosedRange<Int>)])
    func `a costly list goes out less often, and never a second late`(
        options: Query.Wait.Options, lists: ClosedRange<Int>
    ) {
        fill(200, consumers: 40, options)
        let result = deploy(options)
        #expect(lists.contains(result.lists) && result.delay < TimeSpan.second)
    }

    @Test func `a step makes a bounded number of deltas, and unused histories go`() {
        let apps = (0..<200).map { "app\($0)" }
        func poll(_ known: [AppView?]) -> [AppView] {
            let id = test.send { id, batch in
                let asked = batch.store(
                    apps: zip(apps, known).map { (appKey($0), $1?.latest ?? 0) })
                for index in asked {
                    batch.askedApps[index].cursor = known[index]?.cursor ?? Cursor.none
                }
                return .requested(id, .query(Query(.apps(asked), wait: .init(hold: 0))))
            }
            if case .apps(let views, _)? = test.take(id) { return views }
            return []
        }
        func register(_ releases: Range<Int>) {
            test.send { _, batch in
                for (number, app) in apps.enumerated() {
                    for release in releases {
                        let new = Registration(
                            key: key("h", app: app), content: content(version: "\(release)"),
                            status: .up)
                        batch.inputs.append(
                            .requested(
                                RequestID(UInt64(10_000 + number * 20 + release)), .register(new)))
                    }
                }
                return .ticked
            }
        }
        register(0..<1)
        let before = test.node.byteCount
        let lists = poll(apps.map { _ in nil })
        register(1..<17)
        let next = poll(lists)
        #expect(next.count == 200 && next.count { $0.delta != nil } == 125)
        let counted = test.node.byteCount - before
        #expect(counted > 400_000)
        for _ in 0..<5 {
            for app in apps { _ = test.renew("h", app: app) }
            test.wait(30 * TimeSpan.second)
        }
        let left = test.node.byteCount - before
        #expect(left < 1_000)
    }

    /// Makes a change, and returns how many consumers get it at once. These poll again.
    @discardableResult private func deliver() -> Int {
        test.wait(20 * millisecond)
        change()
        let views = polls.map { test.take($0)?.view }
        polls = zip(polls, views).map { old, view in
            view.map { test.poll([("a.b", $0.latest)]) } ?? old
        }
        return views.count { $0 != nil }
    }

    @Test func `after a quiet time three changes go out at once, and the fourth waits`() {
        fill(200, consumers: 40)
        for _ in 0..<2 {
            #expect((0..<4).map { _ in deliver() } == [40, 40, 40, 0])
            test.wait(850 * millisecond)
            polls = polls.compactMap { test.take($0)?.view }.map { test.poll([("a.b", $0.latest)]) }
            test.wait(3 * TimeSpan.second)
        }
    }

    @Test func `short breaks in a deploy save up no further lists`() {
        fill(200, consumers: 40)
        let start = test.now.monotonic
        var lists = 0
        for _ in 0..<20 {
            lists += (0..<3).map { _ in deliver() }.reduce(0, +)
            test.wait(TimeSpan.second)
            let views = polls.map { test.take($0)?.view }
            lists += views.count { $0 != nil }
            polls = zip(polls, views).map { old, view in
                view.map { test.poll([("a.b", $0.latest)]) } ?? old
            }
        }
        #expect(lists / 40 <= 3 + (test.now.monotonic - start) / (900 * millisecond))
    }

    @Test func `a poll that comes back waits too, but not that of a new consumer`() throws {
        fill(200, consumers: 40)
        for _ in 0..<2 { deliver() }
        test.wait(20 * millisecond)
        let before = test.latest()
        change()
        let first = try #require(test.take(polls[0])?.view).latest
        #expect(test.take(test.poll([("a.b", before)])) != nil, "it belongs to the present round")
        change()
        #expect(test.take(test.poll([("a.b", before)])) != nil, "it has missed a round")
        let back = test.poll([("a.b", first)])
        #expect(test.take(test.poll([("a.b", 0)]))?.view?.latest == test.latest())
        test.wait(800 * millisecond)
        #expect(test.take(back) == nil)
        test.wait(150 * millisecond)
        #expect(test.take(back)?.view?.latest == test.latest())
    }
}
