import DiscoveryCore
import DiscoveryWire
import Testing

/// The messages of the capability `summary`.
struct SummaryCodingTests {
    private let groups = DigestGroups(selection: 1 << 63 | 1, digests: [.max, 0])

    @Test func `requests are read as they were written`() throws {
        let notice = ZoneResultQuery(sender: NodeID(.max))
        var query = notice
        (query.after, query.bytesMax) = (ZoneResultPosition(), 1_024)
        let compare = Exchange.compare(digest: 1, rules: [2, 3], groups: groups)
        for request in [.zoneResults(notice), .zoneResults(query), compare] {
            var bytes: [UInt8] = []
            ExchangeWriter.append(request, to: &bytes)
            #expect(try ExchangeReader.exchange(bytes.span) == request)
        }
    }

    @Test func `responses are read as they were written`() throws {
        let gone = ZoneResult(key: InstanceKey(packed: [1, 97, 1, 98, 1, 99, 1, 100]))
        var (down, page) = (gone, ZoneResultPage())
        (down.signature, down.isDown, down.response) = (
            7, true, IndirectCheckResponse(statuses: [.timedOut])
        )
        (page.zoneResults, page.hasMore, page.panel) = ([gone, down], true, .max)
        (page.end.epoch, page.end.count) = (.max, 300)
        for reply in [ExchangeReply.zoneResults(page), .groups(groups, isComplete: true)] {
            var bytes: [UInt8] = []
            ExchangeWriter.append(reply, to: &bytes)
            #expect(try ExchangeReader.reply(bytes.span) == reply)
        }
    }
}
