import DiscoveryCore
import TestSupport
import Testing

@testable import DiscoveryWire

@Suite struct EventSyncCodingTests {
    private static let client = ClientIdentity(
        address: "::1", principal: "ops", protocolName: "dns")
    private static let app = AppKey(packed: [1, 0x65, 1, 0x61])
    private static let position = EventPosition(run: .max, number: 7)

    @Test(arguments: [
        Exchange.eventSync([]), .eventSync([position, position]), .consumers(.app(app)),
        .consumers(.machines([])), .consumers(.machines([0, .max])),
    ])
    func `a query is read as it was written`(query: Exchange) throws {
        let bytes = ExchangeTests.written(query)
        #expect(try ExchangeReader.exchange(bytes.span) == query)
    }

    private static var replies: [ExchangeReply] {
        var eventSync = PeerEventPage(end: position)
        let key = OperatorRule.Subject.zone([0x7A]).key.instance
        eventSync.events = [
            Event(kind: .ruleSet, key: key, version: 1, time: .epoch, author: client)
        ]
        (eventSync.hasGap, eventSync.hasMore, eventSync.completeSince) = (true, true, WallTime(7))
        var consumers = ConsumerPage(watchedSince: WallTime(5))
        consumers.rows = [app, AppKey(packed: [0, 0])].map {
            ConsumerPage.Row(Consumer(of: $0, client: client, host: "é"), lastRead: WallTime(6))
        }
        consumers.isTruncated = true
        return [.eventSync(eventSync), .consumers(consumers)]
    }

    @Test(arguments: replies)
    func `a response is read as it was written, and no cut of it crashes`(reply: ExchangeReply)
        throws
    {
        var bytes: [UInt8] = []
        ExchangeWriter.append(reply, to: &bytes)
        let read = try ExchangeReader.reply(bytes.span)
        #expect(read == reply)
        for count in bytes.indices {
            let part = Array(bytes.prefix(count))
            #expect(throws: Rejection.self) { try ExchangeReader.reply(part.span) }
        }
    }

    @Test func `a cursor is read as it was written, and other texts are refused`() throws {
        let cursor = FeedCursor(position: Self.position, losses: 2, since: .min, time: WallTime(9))
        #expect(try FeedCursor(text: cursor.text) == cursor)
        for text in ["1.2.3.4", "1.2.3.4.5.6", "1.-2.3.4.5", "1.3w5e11264sgsf.3.4.5"] {
            #expect(throws: Rejection.self) { try FeedCursor(text: text) }
        }
    }

    @Test func `kinds are named alone or as a group`() throws {
        #expect(try Event.Kind.named(" Removals") == [.cancelled, .evicted])
        #expect(try Event.Kind.named("evicted") == [.evicted])
        #expect(throws: Rejection.self) { try Event.Kind.named("evict") }
    }
}
