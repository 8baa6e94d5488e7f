import Simulator
import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryWire

/// The bytes of the replication protocol, and what this release makes of those of a later one.
@Suite struct ExchangeBytesTests {
    private typealias Bytes = ExchangeTests
    private static let key = InstanceKey(packed: Bytes.hex(Bytes.key))
    private static let keyField = "0a0a" + Bytes.key
    private static let seven = "0700000000000000"

    private static func record(_ kind: Record.Kind) -> Record {
        var record = Record(key: key, version: 7, kind: kind, origin: [0x6F], age: 300)
        if record.rule != nil { record.key = key.drain }
        return record
    }

    private static let recordHead = keyField + "11" + seven + "18ac02 22016f"

    @Test func `requests have the bytes of the manual`() throws {
        let content = try #require(HeldContent.read(Bytes.hex(Bytes.content), WireLimits()))
        var changes = Changes(isSameZone: true)
        changes.bytes = Self.key.packed
        changes.renewals = [
            .init(key: ByteRange(start: 0, count: 10), version: 7, age: TimeSpan.second)
        ]
        changes.records = [
            .instance(.init(content: content, status: .waiting, registered: 7, upSince: 7)),
            .cancelled, .evicted,
            .rule(OperatorRule.drain(length: 5, lifetime: 6, reason: [0x72], author: [0x61])),
        ].map(Self.record)
        let entry = Entries.Entry(key: Self.key.drain, version: 7, digest: 7)
        let query = EventQuery(app: AppKey(packed: [1, 0x65, 1, 0x61]), hostname: [0x68], since: 7)
        let table: [(Exchange, [UInt8])] = [
            (.changes(Changes(isSameZone: false)), Bytes.hex("02 0a04 0800 3801")),
            (
                .changes(changes),
                Bytes.hex(
                    "02 0ace01 0801 3801 1218", Self.keyField, "11", Self.seven, "18e807",
                    "1a47", Self.recordHead, "2a2a 0802 11", Self.seven, "19", Self.seven, "2214",
                    Bytes.content, "1a1d", Self.recordHead, "3200", "1a1d", Self.recordHead, "3a00",
                    "1a27", Self.recordHead, "420a 0805 1006 1a0172 220161")
            ),
            (.compare(digest: 7), Bytes.hex("02 1209 09", Self.seven)),
            (
                .entries(Entries(buckets: [1, 4_096], instances: [entry])),
                Bytes.hex(
                    "02 1a27 0a03 01 8020 1220", Self.keyField, "1001 19", Self.seven, "21",
                    Self.seven)
            ),
            (.entries(Entries(buckets: [1])), Bytes.hex("02 1a03 0a0101")),
            (.events(query), Bytes.hex("02 2212 0a04 01650161 120168 19", Self.seven)),
        ]
        for (exchange, expected) in table {
            #expect(Bytes.written(exchange) == expected)
            #expect(try ExchangeReader.exchange(expected.span) == exchange)
        }
    }

    @Test func `responses have the bytes of the manual`() throws {
        var reply = ChangesReply()
        (reply.wanted, reply.refused) = ([1, 2], [Self.key])
        reply.heard = [.init(renewal: 3, age: TimeSpan.millisecond)]
        reply.newer = [Self.record(.cancelled)]
        reply.past = RemovalHistory(forgottenUntil: 7, hasHistory: true)
        var differences = Differences()
        (differences.bucketCount, differences.wanted) = (2, [Self.key])
        differences.records = [Self.record(.evicted)]
        let event = Event(
            kind: .evicted, key: Self.key, version: 7, time: 7, origin: [0x6F],
            author: ClientIdentity(address: "a"),
            age: 5, text: [0x74])
        let table: [(ExchangeReply, [UInt8])] = [
            (.changes(ChangesReply()), Bytes.hex("02 0a0b 51 0000000000000000 6001")),
            (
                .changes(reply),
                Bytes.hex(
                    "02 0a40 0a020102 1204 08031001 1a1d", Self.recordHead, "3200 220c",
                    Self.keyField, "51", Self.seven)
            ),
            (.same(isComplete: true), Bytes.hex("02 1202 0801")),
            (.digests([7], isComplete: false), Bytes.hex("02 1a0c 0800 1208", Self.seven)),
            (
                .entries(differences),
                Bytes.hex("02 222f 0802 120c", Self.keyField, "1a1d", Self.recordHead, "3a00")
            ),
            (.later, Bytes.hex("02 2a00")),
            (
                .events([event]),
                Bytes.hex(
                    "02 322d 0a2b 0805 120a", Bytes.key, "19", Self.seven, "21", Self.seven,
                    "2805 32016f 3a0161 420174")
            ),
        ]
        for (reply, expected) in table {
            #expect(Bytes.written(reply) == expected)
            #expect(try ExchangeReader.reply(expected.span) == reply)
        }
    }

    @Test func `unknown fields and kinds change nothing of what is read`() throws {
        FuzzTests.tellSeed()
        var values = RandomValues(seed: FuzzTests.seed)
        for _ in 0..<500 {
            let exchange = values.exchange()
            let request = LaterRelease.grow(request: Bytes.written(exchange))
            #expect(try ExchangeReader.exchange(request.span) == exchange)
            var reply = values.reply()
            let response = LaterRelease.grow(response: Bytes.written(reply))
            if case .digests(let digests, let isComplete) = reply {
                reply = .digests(digests + [LaterRelease.furtherDigest], isComplete: isComplete)
            }
            #expect(try ExchangeReader.reply(response.span) == reply)
        }
    }

    @Test func `an unknown request changes nothing, and an unknown response means not now`() throws
    {
        let unknown = Bytes.hex("02 7a03 ffffff")
        #expect(try ExchangeReader.exchange(unknown.span) == .changes(Changes(isSameZone: true)))
        #expect(try ExchangeReader.reply(unknown.span) == .later)
    }

    @Test func `an instance over the limits is reported, and the rest is read`() throws {
        let content = try #require(HeldContent.read(Bytes.hex(Bytes.content), WireLimits()))
        var changes = Changes(isSameZone: true)
        changes.records = [
            .instance(.init(content: content, status: .up, registered: 7, upSince: 7)), .cancelled,
        ].map(Self.record)
        let bytes = Bytes.written(.changes(changes))
        var limits = WireLimits()
        limits.addrsMax = 0
        changes.records.removeFirst()
        changes.unreadable = [Self.key]
        #expect(try ExchangeReader.exchange(bytes.span, limits) == .changes(changes))
    }

    @Test(arguments: [
        ("02", "the replication message ends too early, after 1 bytes"),
        ("02 0a ffffffffffffffffff01", "the message ends too early, after 12 bytes"),
        ("02 0a ffffffffffffffffffff01", "a number in the message has more than ten bytes"),
        ("02 0b", "a field of the message has the invalid tag 11"),
        ("02 0200", "a field of the message has the invalid tag 2"),
        ("02 0801", "field 1 of a message has the wrong wire type 0"),
        ("02 1a05 0a03 808004", "field 1 of a message is too large: 65536"),
        ("02 1a04 0a02 0101", "the replication message names a part twice"),
        ("02 0a04 1a02 3200", "the key or record ends too early, after 0 bytes"),
        (
            "02 0a0e 120c 0a0a 03640a76 0161 017a 0168",
            "a name in a key is empty, not UTF-8"
        ),
    ])
    func `a malformed request is refused with its cause`(digits: String, message: String) {
        let bytes = Bytes.hex(digits)
        let error = #expect(throws: Rejection.self) { try ExchangeReader.exchange(bytes.span) }
        #expect(error?.message.hasPrefix(message) == true, "\(String(describing: error))")
    }

    @Test(arguments: [
        "00 0161 027a7a 0168 00", "03646576 0161 017a 017f", "03646576 0161 017a 0100",
        "03646576 0161 017a 01c3", "03646576 01ff 017a 0168", "0164 0161 03eda080 0168",
    ])
    func `names are held to the rules of a registration`(key: String) {
        let count = UInt8(Bytes.hex(key).count)
        // The key in a renewal, a record and an entry; and in what a response refuses and wants.
        func message(_ outer: UInt8, _ inner: UInt8) -> [UInt8] {
            let cancelled = "3200"
            return [2, outer, count + 6, inner, count + 4, 0x0A, count] + Bytes.hex(key, cancelled)
        }
        let sentence = "a name in a key is empty, not UTF-8 or not printable"
        for bytes in [message(0x0A, 0x12), message(0x0A, 0x1A), message(0x1A, 0x12)] {
            let error = #expect(throws: Rejection.self) { try ExchangeReader.exchange(bytes.span) }
            #expect(error?.message == sentence)
        }
        for bytes in [message(0x0A, 0x22), message(0x22, 0x12)] {
            let error = #expect(throws: Rejection.self) { try ExchangeReader.reply(bytes.span) }
            #expect(error?.message == sentence)
        }
    }

    /// A cut character would make the reader refuse the whole message.
    @Test func `a long text is cut between two characters`() throws {
        func events(_ count: Int) -> ExchangeReply {
            let text = bytes(String(repeating: "é", count: count))
            return .events([Event(kind: .refused, key: Self.key, version: 1, time: 2, text: text)])
        }
        let written = Bytes.written(events(200))
        #expect(try ExchangeReader.reply(written.span) == events(127))
    }
}
