import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryWire

/// The messages that name each field once have the bytes that released nodes send.
@Suite struct ColdMessageTests {
    private static let key = InstanceKey(packed: [1, 0x65, 1, 0x61, 1, 0x7A, 1, 0x68])
    private static let client = ClientIdentity(address: "::1", principal: "p", protocolName: "dns")

    private static var position: ZoneResultPosition {
        var position = ZoneResultPosition()
        (position.epoch, position.count) = (3, 300)
        return position
    }

    private static var requests: [Exchange] {
        var query = ZoneResultQuery(sender: NodeID(9))
        (query.after, query.bytesMax) = (position, 4_096)
        var rule = OperatorRule(length: TimeSpan.minute)
        rule.shares = [
            ZoneSchedule.Share(zone: [0x7A], weight: 3),
            ZoneSchedule.Share(zone: [0x79], weight: 0),
        ]
        rule.split = Split.Key(text: Array("version".utf8)).flatMap {
            Split(by: $0, [Split.Share(value: [0x32], percent: 5)])
        }
        (rule.percent, rule.since, rule.window) = (50, 7, TimeSpan.minute)
        (rule.reason, rule.author) = ([0x72], [0x61])
        var changes = Changes(isSameZone: true)
        changes.records = [rule, OperatorRule(length: .zero)].map {
            Record(key: OperatorRule.Subject.zone([0x7A]).key, version: 1, kind: .rule($0))
        }
        return [
            .zoneResults(query), .zoneResults(ZoneResultQuery(sender: NodeID(0))),
            .eventSync([EventPosition(run: 1, number: 0)]), .consumers(.app(key.app)),
            .consumers(.machines([0, 2])), .events(EventQuery(app: key.app)),
            .events(EventQuery(app: key.app, hostname: [0x68], since: WallTime(4))),
            .checkRequests([IndirectCheckRequest(key: key, signature: 0)]), .changes(changes),
        ]
    }

    private static var replies: [ExchangeReply] {
        var (results, result) = (ZoneResultPage(), ZoneResult(key: key))
        (result.signature, result.isDown) = (5, true)
        result.response = IndirectCheckResponse(statuses: [.timedOut], isRecent: false)
        result.response?.outFor = TimeSpan.second
        (results.zoneResults, results.end) = ([result, ZoneResult(key: key)], position)
        (results.hasMore, results.panel) = (true, 6)
        let event = Event(kind: .registered, key: key, version: 1, time: .epoch, author: client)
        let empty = PeerEventPage(end: EventPosition(run: 0, number: 1))
        var events = empty
        (events.events, events.hasGap, events.completeSince) = ([event], true, WallTime(7))
        var consumers = ConsumerPage(watchedSince: WallTime(5))
        consumers.rows = [
            ConsumerPage.Row(
                Consumer(of: key.app, client: client, host: "h"), lastRead: WallTime(6),
                weightUse: .followed, zone: "z"),
            ConsumerPage.Row(
                Consumer(of: AppKey(packed: [0, 0]), client: ClientIdentity()), lastRead: .epoch),
        ]
        return [
            .zoneResults(results), .zoneResults(ZoneResultPage()), .eventSync(events),
            .eventSync(empty), .consumers(consumers), .events([event]),
        ]
    }

    private func digest(_ messages: [[UInt8]]) -> UInt64 {
        let bytes = Array(messages.joined())
        return ByteHash.common.wide(bytes.span)
    }

    @Test func `requests have the bytes of 2.0, and are read as they were written`() throws {
        let written = Self.requests.map(ExchangeTests.written)
        #expect(digest(written) == 3_781_304_667_422_545_376)
        #expect(try written.map { try ExchangeReader.exchange($0.span) } == Self.requests)
    }

    @Test func `responses have the bytes of 2.0, and are read as they were written`() throws {
        let written = Self.replies.map(ExchangeTests.written)
        #expect(digest(written) == 17_854_631_468_519_513_276)
        #expect(try written.map { try ExchangeReader.reply($0.span) } == Self.replies)
    }

    @Test(arguments: ["02 2A 02 0A00", "02 22 00"])
    func `a request without its key is refused`(hex: String) {
        let bytes = ExchangeTests.hex(hex)
        #expect(throws: Rejection.self) { try ExchangeReader.exchange(bytes.span) }
    }
}
