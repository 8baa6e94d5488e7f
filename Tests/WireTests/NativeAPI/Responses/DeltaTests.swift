import DiscoveryClientRules
import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryWire

/// A node behind the bilibili API, on a clock of its own.
private final class WiredNode {
    private var node: Node
    private var reader = RequestReader()
    private var now: Moment
    private var lastID: UInt64 = 0
    private var outcomes: [RequestID: Outcome] = [:]
    private var formats: [RequestID: ResponseFormat] = [:]

    init(id: UInt64) {
        var settings = NodeSettings()
        (settings.lease, settings.fetchAge) = (TimeSpan.day, -1)
        now = Moment(
            wall: .epoch + 1_700_000_000 * TimeSpan.second, monotonic: Instant(after: TimeSpan.hour)
        )
        node = Node(
            settings: settings, id: NodeID(id), seed: id, now: now,
            scheduleFormat: ScheduleFormat(.object))
        now.monotonic += TimeSpan.day
    }

    func step(_ batch: Batch = Batch(), after time: TimeSpan = 10 * TimeSpan.millisecond) {
        now = Moment(wall: now.wall + time, monotonic: now.monotonic + time)
        var effects: [Effect] = []
        node.step(batch, at: now, effects: &effects)
        for case .answer(let id, let outcome) in effects { outcomes[id] = outcome }
    }

    @discardableResult
    func send(_ route: Route, _ query: String) throws -> RequestID {
        var batch = Batch()
        let (bytes, nothing) = (Array("env=dev&appid=a&\(query)".utf8), [UInt8]())
        lastID += 1
        let (operation, format) = try reader.read(
            route: route, query: bytes.span, body: nothing.span, contentType: nil, holdHeader: nil,
            into: &batch)
        formats[RequestID(lastID)] = format
        batch.inputs.append(.requested(RequestID(lastID), operation))
        step(batch)
        return RequestID(lastID)
    }

    /// Nil while the request is held.
    func response(_ id: RequestID) throws -> JSONTree? {
        guard let outcome = outcomes.removeValue(forKey: id), let format = formats[id] else {
            return nil
        }
        var bytes: [UInt8] = []
        ResponseWriter.append(outcome, as: format, to: &bytes)
        return try JSONTree.read(bytes.span, "the response")
    }

    func register(_ host: Int, zone: Int = 0, _ more: String = "") throws {
        try send(.register, "zone=z\(zone)&hostname=h\(host)&addrs=a:1&\(more)&status=1")
    }

    func schedule(weight: Int64) throws {
        let zone = Array("z0".utf8)
        let rule = ZoneSchedule.Rule(caller: zone, shares: [.init(zone: zone, weight: weight)])
        let schedule = ZoneSchedule(rules: [rule]) { _ in Array("[\(weight)]".utf8) }
        var batch = Batch()
        let app = try #require(AppKey(env: Array("dev".utf8), appid: [97]))
        batch.inputs.append(
            .scheduled([Scheduled(app: app, schedule: weight == 0 ? nil : schedule)]))
        step(batch)
    }
}

/// `polls` with cursors, from the request to the list that a client has then.
@Suite struct DeltaTests {
    private struct Consumer {
        let filter: String
        var cursor = PollCursor()
        var held: (node: Int, id: RequestID)?
        var list = JSONTree.null
    }

    /// Instances and schedule. Renewals are no changes.
    private func content(_ list: JSONTree) -> [JSONTree] {
        [list["scheduler"]]
            + list["instances"].members.flatMap(\.value.items).map { instance in
                .object(instance.members.filter { $0.name != "renew_timestamp" })
            }
    }

    private func change(_ node: WiredNode, _ random: inout SplitMix64) throws {
        let (host, zone) = (Int(random.next() % 6), Int(random.next() % 2))
        let key = "zone=z\(zone)&hostname=h\(host)"
        switch random.next() % 12 {
        case 0, 1: try node.register(host, zone: zone, "version=\(random.next() % 3)")
        case 2: try node.register(host, zone: zone, #"metadata={"discovery.check":"ttl=1s"}"#)
        case 3, 4: try node.send(.cancel, key)
        case 5: try node.send(.set, "\(key)&status=\(1 + random.next() % 2)")
        case 6: try node.send(.drain, "\(key)&seconds=2&reason=r&force=true")
        case 7: try node.send(.renew, key)
        case 8: try node.schedule(weight: Int64(random.next() % 3))
        case 9: node.step(after: 700 * TimeSpan.millisecond)
        case 10 where random.next() % 8 == 0:
            for version in 0..<40 { try node.register(host, zone: zone, "version=\(version)") }
        default: try node.register(host, zone: zone)
        }
    }

    /// Drains, health, schedules, filters, failover and restarts. The first consumer is behind a
    /// load balancer, and takes both nodes for one.
    @Test func `applied deltas equal a fetch, whatever happens`() throws {
        let seed = Seed("DELTA_SEED")
        var random = seed.generator
        var nodes = [WiredNode(id: 1), WiredNode(id: 2)]
        var consumers = ["", "", "zone=z0", "zone=z1"].map { Consumer(filter: $0) }
        var (deltas, lists, comparedDeltas) = (0, 0, 0)
        for round in 0..<1_500 {
            let (index, number) = (Int(random.next() % 4), random.next() % 20 == 0 ? 1 : 0)
            if random.next() % 200 == 0 {
                nodes[number] = WiredNode(id: UInt64(3 + round))
                for index in consumers.indices where consumers[index].held?.node == number {
                    consumers[index].held = nil
                }
            }
            try change(nodes[number], &random)
            let name = index == 0 ? "balancer" : "node\(number)"
            if consumers[index].held == nil, random.next() % 2 == 0 {
                let cursor = consumers[index].cursor
                let latest = cursor.latest(of: "a", at: name, hasList: false, now: .now)
                let query = "latest_timestamp=\(latest)&cursor=\(cursor.cursor(of: "a", at: name))"
                consumers[index].held = (
                    number, try nodes[number].send(.polls, "\(query)&\(consumers[index].filter)")
                )
            }
            for index in consumers.indices {
                guard let (number, id) = consumers[index].held,
                    let response = try nodes[number].response(id)
                else { continue }
                consumers[index].held = nil
                consumers[index].cursor.answered(
                    by: index == 0 ? "balancer" : "node\(number)", now: .now)
                let (sent, list) = (
                    response["data"]["a"], consumers[index].cursor.expand(response["data"])["a"]
                )
                if sent == .null { continue }
                if sent["base"] == .null { lists += 1 } else { deltas += 1 }
                _ = consumers[index].cursor.heard(list["latest_timestamp"].integer, of: "a")
                // Whatever has changed since the response is in the next one.
                let query = "status=1&\(consumers[index].filter)"
                let fetched =
                    try nodes[number].response(try nodes[number].send(.fetch, query))?["data"]
                    ?? .null
                #expect(list != .null, "\(seed): a delta does not fit")
                if fetched["latest_timestamp"] == list["latest_timestamp"],
                    !content(list).dropFirst().isEmpty
                {
                    #expect(content(list) == content(fetched), "\(seed), round \(round)")
                    consumers[index].list = list
                    if sent["base"] != .null { comparedDeltas += 1 }
                }
            }
        }
        #expect(deltas > 200 && lists > 20 && consumers.allSatisfy { $0.list != .null })
        #expect(comparedDeltas * 2 > deltas, "most deltas are compared with a fetch")
    }

    private func poll(_ node: WiredNode, after list: JSONTree, _ more: String = "") throws
        -> JSONTree
    {
        let cursor = list["cursor"].textIfAny ?? "0"
        let query = "latest_timestamp=\(list["latest_timestamp"].integer)&cursor=\(cursor)&\(more)"
        return try #require(try node.response(try node.send(.polls, query)))["data"]["a"]
    }

    @Test func `a delta has only what has changed, however long the list is`() throws {
        let node = WiredNode(id: 1)
        for host in 0..<300 { try node.register(host) }
        let first = try poll(node, after: .null)
        try node.register(5, "version=2")
        try node.send(.cancel, "zone=z0&hostname=h7")
        let delta = try poll(node, after: first)
        #expect(
            delta.members.map(\.name) == [
                "base", "changed", "cursor", "latest_timestamp", "removed",
            ])
        #expect(delta["changed"].items.map { $0["hostname"].text } == ["h5"])
        #expect(delta["removed"].json == #"[{"hostname":"h7","zone":"z0"}]"#)
        #expect(try poll(node, after: first, "zone=z0")["base"] == .null, "that is another list")
        for host in 0..<260 { try node.register(host, "version=3") }
        #expect(try poll(node, after: delta)["instances"]["z0"].items.count == 300)
    }

    @Test(arguments: ["0", "x", "-", "1-1", "ffffffffffffffffff-1", "1-2-3", "%00"])
    func `any other cursor gets the whole list`(cursor: String) throws {
        let node = WiredNode(id: 1)
        try node.register(1)
        let id = try node.send(.polls, "latest_timestamp=1&cursor=\(cursor)")
        #expect(try node.response(id)?["data"]["a"]["instances"]["z0"].items.count == 1)
    }

    @Test func `cursors are given for all apps or for none`() throws {
        let node = WiredNode(id: 1)
        try node.register(1)
        #expect(throws: Rejection.self) {
            try node.send(.polls, "latest_timestamp=0&cursor=0&cursor=0")
        }
        let plain = try node.response(try node.send(.polls, "latest_timestamp=0"))
        #expect(plain?["data"]["a"].members.map(\.name) == ["instances", "latest_timestamp"])
    }
}
