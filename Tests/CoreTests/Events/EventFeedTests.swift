import TestSupport
import Testing

@testable import DiscoveryCore

@Suite struct EventFeedTests {
    private let cluster = TestCluster()
    private let names = ["d1", "d2", "d3"]
    private let ofApp = EventFilter(env: Array("dev".utf8), appid: Array("a.b".utf8))

    private func start(_ count: Int = 3) -> [TestNode] {
        let names = Array(names.prefix(count))
        let nodes = names.map { cluster.start($0, seeds: names) }
        cluster.wait(2 * TimeSpan.second)
        return nodes
    }

    private func read(_ node: TestNode, _ start: FeedQuery.Start, _ filter: EventFilter? = nil)
        throws -> FeedPage
    {
        let id = node.askForEvents(start, filter ?? ofApp)
        cluster.wait(TimeSpan.second)
        return try #require(node.page(id))
    }

    private func read(_ node: TestNode, after page: FeedPage) throws -> FeedPage {
        try read(node, .cursor(page.cursor, hold: 0))
    }

    private func told(_ events: [Event]) -> [String] {
        events.map { "\($0.kind) \($0.author.address)" }
    }

    @Test func `any node gives each change once, with its author`() throws {
        let nodes = start()
        _ = nodes[0].register("h1", author: "ann")
        cluster.wait(TimeSpan.second)
        _ = nodes[1].register(
            "h1", release: "2", metadata: [("secret", "swordfish")], author: "bob")
        for node in nodes {
            let page = try read(node, .since(.epoch))
            #expect(told(page.events) == ["registered ann", "changed bob"])
            #expect(page.events.last?.text == Array("version: 2, metadata: secret".utf8))
            #expect(!page.hasGap && !page.hasMore && page.unheard == [])
            #expect(try read(node, after: page).events == [])
        }
    }

    @Test func `changes that a partition has folded into one come when it ends`() throws {
        let nodes = start()
        let first = try read(nodes[0], .end)
        for other in ["d1", "d2"] { cluster.cut("d3", other) }
        _ = nodes[2].register("h1", author: "ann")
        cluster.wait(TimeSpan.second)
        _ = nodes[2].cancel("h1")
        let during = try read(nodes[0], after: first)
        #expect(during.events == [] && during.unheard == ["d3"])
        cluster.cuts = []
        cluster.wait(TimeSpan.minute)
        let after = try read(nodes[0], after: during)
        #expect(told(after.events) == ["registered ann", "cancelled "])
        #expect(!after.hasGap && after.unheard == [])
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>)
    func `a follower gets each acknowledged write once, through any partitions`(seed: UInt64) throws
    {
        let nodes = start()
        var random = SplitMix64(seed: seed)
        var (page, written, followed) = (try read(nodes[0], .end), [String](), [Event]())
        for number in 0..<60 {
            let (node, host) = (Int.random(in: 0..<3, using: &random), random.next() % 4)
            _ = nodes[node].register("h\(host)", release: "\(number)", author: "client \(number)")
            written.append("client \(number)")
            switch random.next() % 8 {
            case 0: cluster.cut("d2", "d3")
            case 1: cluster.cuts = []
            case 2, 3: cluster.wait(Int.random(in: 1...900, using: &random) * TimeSpan.millisecond)
            case 4:
                page = try read(nodes[0], after: page)
                #expect(!page.hasGap)
                followed += page.events
            default: cluster.wait(TimeSpan.millisecond)
            }
        }
        followed += try read(nodes[0], after: page).events
        #expect(followed.map(\.author.address).sorted() == written.sorted())
    }

    @Test func `an eviction that all nodes make is one event`() throws {
        let nodes = start()
        _ = nodes[0].register("h1", author: "ann")
        cluster.wait(10 * TimeSpan.minute)
        #expect(told(try read(nodes[1], .since(.epoch)).events) == ["registered ann", "evicted "])
    }

    @Test func `a node that has joined later has the earlier events`() throws {
        let nodes = start(2)
        _ = nodes[0].register("h1", author: "ann")
        cluster.wait(TimeSpan.second)
        _ = nodes[0].cancel("h1")
        let late = cluster.start("d3", seeds: names)
        #expect(told(try read(late, .since(.epoch)).events) == ["registered ann", "cancelled "])
    }

    @Test func `a reader waits for an event that fits, and its cursor moves on meanwhile`() throws {
        let nodes = start()
        let first = try read(nodes[0], .end)
        let id = nodes[0].askForEvents(.cursor(first.cursor, hold: 20 * TimeSpan.second), ofApp)
        _ = nodes[1].register("h1", app: "other")
        cluster.wait(19 * TimeSpan.second)
        #expect(nodes[0].page(id) == nil)
        cluster.wait(TimeSpan.second)
        let idle = try #require(nodes[0].page(id))
        #expect(idle.events == [] && idle.cursor.position.number > first.cursor.position.number)
        let next = nodes[0].askForEvents(.cursor(idle.cursor, hold: 20 * TimeSpan.second), ofApp)
        cluster.wait(TimeSpan.second)
        _ = nodes[1].register("h1", author: "ann")
        cluster.wait(300 * TimeSpan.millisecond)
        #expect(told(try #require(nodes[0].page(next)).events) == ["registered ann"])
    }

    @Test func `a change of node and a peer's restart are gaps`() throws {
        let nodes = start()
        let first = try read(nodes[0], .end)
        _ = nodes[0].register("h1", author: "ann")
        let elsewhere = try read(nodes[1], after: first)
        #expect(elsewhere.hasGap && told(elsewhere.events) == ["registered ann"])
        cluster.kill("d3")
        cluster.start("d3", seeds: names)
        cluster.wait(10 * TimeSpan.second)
        let after = try read(nodes[0], after: first)
        #expect(after.hasGap && told(after.events) == ["registered ann"])
        #expect(try !read(nodes[0], after: after).hasGap)
    }

    @Test func `a peer that was unreachable and has restarted is a gap`() throws {
        let nodes = start()
        cluster.kill("d3")
        let first = try read(nodes[0], .end)
        cluster.start("d3", seeds: names)
        cluster.wait(10 * TimeSpan.second)
        #expect(try first.unheard == ["d3"] && read(nodes[0], after: first).hasGap)
    }

    @Test func `an eviction by a node that was cut off does not end a living instance`() throws {
        let nodes = start(2)
        _ = nodes[0].register("h1", author: "ann")
        let firsts = try nodes.map { try read($0, .end) }
        cluster.cut("d1", "d2")
        for _ in 0..<300 where nodes[1].node.held(key("h1")) != nil {
            cluster.wait(20 * TimeSpan.second)
            _ = nodes[0].renew("h1")
        }
        cluster.cuts = []
        cluster.wait(25 * TimeSpan.second)
        #expect(try read(nodes[0], after: firsts[0]).events == [])
        #expect(told(try read(nodes[1], after: firsts[1]).events) == ["evicted ", "registered "])
    }

    @Test func `a follower gets the events of a clock that has gone back`() throws {
        let node = start(1)[0]
        let first = try read(node, .ago(TimeSpan.minute))
        node.now.wall = node.now.wall - 10 * TimeSpan.minute
        _ = node.register("h1", author: "ann")
        #expect(told(try read(node, after: first).events) == ["registered ann"])
    }

    @Test(.slow)
    func `an overflow is a gap, and many events come in pages`() throws {
        let node = start(1)[0]
        let first = try read(node, .end)
        node.flood(Event.countMax + 10) { key("h\($0 % 100)", app: "a.b\($0 / 100)") }
        let page = try read(node, .cursor(first.cursor, hold: 0), EventFilter())
        #expect(page.hasGap && page.hasMore && page.events.count == 1_000)
        let next = try read(node, .cursor(page.cursor, hold: 0), EventFilter())
        #expect(
            !next.hasGap && Set(next.events.map(\.key)).isDisjoint(with: page.events.map(\.key)))
        #expect(try read(node, .ago(TimeSpan.hour), EventFilter()).hasGap)
        for (app, hasGap) in [("a.b0", true), ("a.b1", false)] {
            let filter = EventFilter(env: Array("dev".utf8), appid: Array(app.utf8))
            #expect(try read(node, .ago(TimeSpan.hour), filter).hasGap == hasGap)
            #expect(try read(node, .cursor(first.cursor, hold: 0), filter).hasGap == hasGap)
        }
    }

    @Test func `a bilibili node is named among the nodes whose events are missing`() throws {
        _ = cluster.record("go", isBilibili: true)
        let node = cluster.start("d1", seeds: ["d1", "go"])
        cluster.wait(TimeSpan.second)
        #expect(try read(node, .end).unheard == ["go"])
    }

    @Test func `traffic rules are among the events of the apps that they concern`() throws {
        let node = start(1)[0]
        node.fill(["sh001": 2, "sh002": 1])
        node.fill(["sh003": 1], app: "other")
        let first = try read(node, .end)
        for subject in [OperatorRule.Subject.zone("sh003"), .machine("sh001-1")] {
            node.steering(subject, OperatorRule(length: 10 * TimeSpan.second, reason: [0x78]))
            cluster.wait(TimeSpan.second)
        }
        node.steering(.shares(from: "sh001"), .shares(["sh001": 3, "sh002": 1]))
        cluster.wait(20 * TimeSpan.second)
        node.steering(.schedule(appKey("a.b")), .end)
        let lines = try read(node, after: first).events.map {
            "\($0.kind) \($0.subject?.name ?? ""): \(String(decoding: $0.text, as: UTF8.self))"
        }
        #expect(
            lines == [
                "ruleSet evacuation of machine sh001-1 in sh001: for 10s, reason: x",
                "ruleSet schedule of dev/a.b from sh001: sh001=3, sh002=1",
                "ruleExpired evacuation of machine sh001-1 in sh001: ",
                "ruleCleared schedule of dev/a.b: ",
            ])
    }

    @Test func `a stopping node lets its readers go`() throws {
        let node = start(1)[0]
        let id = node.askForEvents(.cursor(try read(node, .end).cursor, hold: TimeSpan.minute))
        node.send { _, _ in .stopping }
        #expect(node.take(id)?.refusalText.contains("about to stop") == true)
    }

    @Test func `equal events of one peer are repeats, and those of two are one change`() {
        var ring = EventRing()
        var index = EventIndex(ring)
        for peer in [1, 1, 2, 2, nil] as [UInt64?] {
            let eviction = Event(kind: .evicted, key: key("a"), version: 1, time: .epoch)
            _ = index.add(eviction, from: peer, to: &ring)
        }
        #expect(ring.total == 2)
    }

    @Test func `the latest events are chosen by their times`() {
        var ring = EventRing()
        for time in [9, 8] + Array(repeating: 1, count: 20) as [Int64] {
            ring.append(Event(kind: .changed, key: key("a"), version: 1, time: WallTime(time)))
        }
        #expect(ring.latest(2) { _ in true }.map(\.time.nanoseconds) == [9, 8])
    }

    @Test func `the text of an event fits a field, whatever a client has sent`() {
        let text = Event.text("a\u{1B}[2J" + String(repeating: "é", count: 300))
        #expect(text.count <= 255 && text.starts(with: "a?[2J".utf8))
        #expect(String(validating: text, as: UTF8.self)?.hasSuffix("é…") == true)
    }
}
