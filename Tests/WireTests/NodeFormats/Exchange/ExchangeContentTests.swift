import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryWire

/// Contents of instances that another node tells. One that breaks the rules here is left out alone:
/// other nodes may have other limits, and one instance must not keep the rest from being told.
@Suite struct ExchangeContentTests {
    private typealias Bytes = ExchangeTests

    private static let key = InstanceKey(packed: Bytes.hex(Bytes.key))

    /// Whether the content is taken, between two tombstones that always are.
    private func isTaken(_ content: [UInt8]) throws -> Bool {
        let cancel = Record(key: Self.key, version: 8, kind: .cancelled)
        var bytes = [Schema.version]
        bytes.append(Schema.Request.changes) { out in
            out.append(Schema.Changes.records) { RecordWriter.append(cancel, to: &$0) }
            out.append(Schema.Changes.records) { out in
                out.append(Schema.Record.key, bytes: Self.key.packed)
                out.append(Schema.Record.version, fixed64: RecordVersion(7))
                out.append(Schema.Record.instance) { out in
                    out.append(Schema.Instance.status, varint: 1 as UInt64)
                    out.append(Schema.Instance.content, bytes: content)
                }
            }
            out.append(Schema.Changes.records) { RecordWriter.append(cancel, to: &$0) }
        }
        guard case .changes(let changes) = try ExchangeReader.exchange(bytes.span) else {
            throw Rejection("not read as changes")
        }
        let isTaken = changes.records.count == 3
        #expect(changes.records.map(\.version) == (isTaken ? [8, 7, 8] : [8, 8]))
        #expect(changes.unreadable == (isTaken ? [] : [Self.key]))
        return isTaken
    }

    @Test(arguments: [
        "", "01",
        // A field longer than what is left.
        "01 ffff72 000176 0001 000178 0000",
        // More addresses, and more entries, than the bytes could hold.
        "01 000172 000176 0040 000178 0000", "01 000172 000176 0001 000178 0100",
        // No address, an empty one, a region with a control character, text that is not UTF-8.
        "01 000172 000176 0000 0000", "01 000172 000176 0001 0000 0000",
        "00 00010a 000176 0001 000178 0000", "00 000172 0001ff 0001 000178 0000",
        // Not sorted, and a key that is there twice.
        "01 000172 000176 0001 000178 0002 000162 0000 000161 0000",
        "01 000172 000176 0001 000178 0002 000161 0000 000161 0000",
        // A wrong flag in both directions, a third flag, a byte too many.
        "00 000172 000176 0001 000178 0000", "01 000172 00013c 0001 000178 0000",
        "01 000172 0001ff 0001 000178 0000", "02 000172 000176 0001 000178 0000",
        "01 000172 000176 0001 000178 0000 00",
    ])
    func `a content is taken in its one packed form only`(digits: String) throws {
        #expect(try isTaken(Bytes.hex(Bytes.content)))
        #expect(try !isTaken(Bytes.hex(digits)))
    }

    // MARK: Limits

    private func packed(
        region: Int = 0, version: Int = 0, addrs: Int = 1, address: Int = 1, entries: Int = 0,
        value: Int = 0
    ) throws -> [UInt8] {
        let content = InstanceContent(
            region: Array(repeating: 0x61, count: region),
            version: Array(repeating: 0x61, count: version),
            addrs: Array(repeating: Array(repeating: 0x61, count: address), count: addrs),
            metadata: (0..<entries).map { index in
                InstanceContent.Entry(
                    key: bytes("\(index)"), value: Array(repeating: 0x61, count: value))
            })
        return try #require(content).packed
    }

    @Test func `a content is held to the limits of a registration`() throws {
        #expect(try isTaken(packed(region: 1024, version: 1024)))
        #expect(try isTaken(packed(addrs: 64, address: 1024)))
        #expect(try isTaken(packed(entries: 513, value: 280)))
        #expect(try !isTaken(packed(region: 1025)))
        #expect(try !isTaken(packed(version: 1025)))
        #expect(try !isTaken(packed(address: 1025)))
        #expect(try !isTaken(packed(addrs: 65)))
        #expect(try !isTaken(packed(entries: 514)))
        #expect(try !isTaken(packed(entries: 9, value: 60_000)))
    }

    @Test func `what a registration may bring, a replication message may carry`() throws {
        let numbers = (0..<512).map { "\"k\($0)\":1e99" }.joined(separator: ",")
        let form = "zone=z&env=e&appid=a&hostname=h&addrs=x&status=1&color=red"
        let request = Request.plain(.register, form + "&metadata={\(numbers)}")
        let registration = try #require(try read(request).registration)
        #expect(registration.content.metadataSize.entries == 513)
        #expect(try isTaken(registration.content.packed))
    }

    @Test func `what is left out of an answer is counted`() throws {
        var limits = WireLimits()
        limits.addrsMax = 2
        let records = try [1, 3, 2].enumerated().map { index, addrs in
            let content = InstanceContent(
                region: [], version: [], addrs: Array(repeating: bytes("x"), count: addrs),
                metadata: [])
            let state = Record.State(
                content: try #require(content), status: .up, registered: 1, upSince: 1)
            return Record(
                key: Self.key, version: RecordVersion(Int64(index)), kind: .instance(state))
        }
        var differences = Differences()
        differences.wanted = [Self.key]
        differences.records = records
        differences.bucketCount = 7
        let reply = Bytes.written(.entries(differences))
        differences.records.remove(at: 1)
        differences.skipped = 1
        #expect(try ExchangeReader.reply(reply.span, limits) == .entries(differences))
    }
}
