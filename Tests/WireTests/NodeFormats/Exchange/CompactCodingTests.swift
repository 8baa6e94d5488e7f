import DiscoveryCore
import DiscoveryWire
import TestSupport
import Testing

/// What a node with the capability `compact` reads and writes.
struct CompactCodingTests {
    private func heartbeat(_ digest: UInt64) -> Changes.Renewal {
        var renewal = Changes.Renewal(
            key: ByteRange(start: 0, count: 0), version: .zero, age: 300 * TimeSpan.millisecond)
        renewal.digest = digest
        return renewal
    }

    private func bytes(_ changes: Changes) -> [UInt8] {
        var bytes: [UInt8] = []
        ExchangeWriter.append(Exchange.changes(changes), to: &bytes)
        return bytes
    }

    @Test func `a heartbeat by digest takes ten bytes`() {
        var changes = Changes(isSameZone: false)
        changes.renewals = [heartbeat(7)]
        #expect(
            bytes(changes) == [
                2, 0x0A, 16, 8, 0, 0x38, 1, 0x22, 10, 7, 0, 0, 0, 0, 0, 0, 0, 0xAC, 2,
            ])
    }

    @Test func `heartbeats of both forms keep their positions`() throws {
        var changes = Changes(isSameZone: false)
        changes.bytes = [1, 101, 1, 97, 1, 122, 1, 104]
        let named = Changes.Renewal(
            key: ByteRange(start: 0, count: 8), version: RecordVersion(5), age: .zero)
        changes.renewals = [heartbeat(0), heartbeat(.max), named, heartbeat(3)]
        let written = bytes(changes)
        #expect(try ExchangeReader.exchange(written.span) == .changes(changes))
    }

    @Test func `half a digest is refused`() {
        let written: [UInt8] = [2, 0x0A, 6, 0x22, 4, 7, 0, 0, 0]
        #expect(throws: Rejection.self) { try ExchangeReader.exchange(written.span) }
    }

    private static let past = RemovalHistory(forgottenUntil: RecordVersion(7), hasHistory: true)

    @Test func `a page of tombstones has the responder's past`() throws {
        var (page, written) = (Differences(), [UInt8]())
        page.past = Self.past
        page.past?.hasLostStore = true
        ExchangeWriter.append(ExchangeReply.entries(page), to: &written)
        #expect(try ExchangeReader.reply(written.span) == .entries(page))
    }

    @Test func `a starting node asks for the past and for tombstones`() throws {
        var (changes, entries) = (Changes(isSameZone: true), Entries())
        (changes.asksForPast, entries.tombstonesAfter) = (true, .zero)
        for exchange in [Exchange.changes(changes), .entries(entries)] {
            var written: [UInt8] = []
            ExchangeWriter.append(exchange, to: &written)
            #expect(try ExchangeReader.exchange(written.span) == exchange)
        }
    }

    @Test func `a response describes the responder's links`() throws {
        var (reply, written) = (ChangesReply(), [UInt8]())
        (reply.unsteady, reply.isStuttering, reply.backlogZones) = (["d2:1", "d3:1"], true, ["z"])
        reply.past = Self.past
        ExchangeWriter.append(ExchangeReply.changes(reply), to: &written)
        #expect(try ExchangeReader.reply(written.span) == .changes(reply))
    }
}
