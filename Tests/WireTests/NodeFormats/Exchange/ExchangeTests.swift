import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryWire

/// The bytes of what nodes of this project say to each other. They are a protocol: nodes of two
/// versions of this program meet while a cluster is upgraded.
@Suite struct ExchangeTests {
    static let key = "03646576 0161 017a 0168"
    static let content = "01 000172 000176 0001 000178 0001 000161 000162"

    static func hex(_ pieces: String...) -> [UInt8] {
        let digits = pieces.joined().filter { $0 != " " }
        return stride(from: 0, to: digits.count, by: 2).compactMap { place in
            UInt8(digits.dropFirst(place).prefix(2), radix: 16)
        }
    }

    static func int(_ value: Int64) -> String {
        let digits = String(UInt64(bitPattern: value), radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }

    static func written(_ exchange: Exchange, in version: ExchangeVersion = .v1) -> [UInt8] {
        var out: [UInt8] = []
        ExchangeWriter.append(exchange, in: version, to: &out)
        return out
    }

    static func written(_ reply: ExchangeReply, in version: ExchangeVersion = .v1) -> [UInt8] {
        var out: [UInt8] = []
        ExchangeWriter.append(reply, in: version, to: &out)
        return out
    }

    private static let instanceKey = InstanceKey(packed: hex(key))

    private static func held() throws -> Record {
        let content = try #require(
            InstanceContent(
                region: bytes("r"), version: bytes("v"), addrs: [bytes("x")],
                metadata: [entry("a", "b")]))
        let state = Record.State(content: content, status: .waiting, registered: 1, upSince: 2)
        return Record(
            key: instanceKey, version: 7, kind: .instance(state), origin: bytes("n:1"), age: 3)
    }

    private static let cancelled = Record(
        key: instanceKey, version: -1, kind: .cancelled, age: 9)
    private static let evicted = Record(
        key: instanceKey, version: 5, kind: .evicted, age: 8)

    private static let heldBytes =
        key + int(7) + int(3) + "03 6e3a31" + "02" + int(1) + int(2) + "00000014" + content
    private static let cancelledBytes = key + int(-1) + int(9) + "00" + "00"
    private static let evictedBytes = key + int(5) + int(8) + "00" + "03"

    // MARK: Golden bytes

    @Test func `questions have these bytes`() throws {
        var changes = Changes(isSameZone: true)
        changes.bytes = bytes("--") + Self.hex(Self.key)
        changes.renewals = [
            Changes.Renewal(
                key: ByteRange(start: 2, count: 10), version: 5, age: 2 * TimeSpan.millisecond)
        ]
        changes.records = [try Self.held(), Self.cancelled, Self.evicted]
        let entries = Entries(
            buckets: [3, 256],
            instances: [Entries.Entry(key: Self.instanceKey, version: 5, digest: 6)])
        let table: [(Exchange, [UInt8])] = [
            (
                .changes(changes),
                Self.hex(
                    "01 01 01 00000001", Self.key, Self.int(5), "00000002 00000003",
                    Self.heldBytes, Self.cancelledBytes, Self.evictedBytes)
            ),
            (.changes(Changes(isSameZone: false)), Self.hex("01 01 00 00000000 00000000")),
            (.compare(digest: 0x0102_0304_0506_0708), Self.hex("01 02 0102030405060708")),
            (
                .entries(entries),
                Self.hex(
                    "01 03 00000002 0003 0100 00000001", Self.key, Self.int(5), Self.int(6))
            ),
        ]
        for (exchange, expected) in table {
            #expect(Self.written(exchange) == expected)
            #expect(Self.written(try ExchangeReader.exchange(expected.span)) == expected)
        }
    }

    @Test func `answers have these bytes`() throws {
        var changes = ChangesReply()
        changes.wanted = [2]
        changes.heard = [ChangesReply.Heard(renewal: 3, age: 4 * TimeSpan.millisecond)]
        changes.newer = [try Self.held()]
        changes.refused = [Self.instanceKey]
        var differences = Differences()
        differences.bucketCount = 258
        differences.wanted = [Self.instanceKey]
        differences.records = [Self.evicted]
        let table: [(ExchangeReply, [UInt8])] = [
            (
                .changes(changes),
                Self.hex(
                    "01 81 00000001 00000002 00000001 00000003 00000004 00000001",
                    Self.heldBytes, "00000001", Self.key)
            ),
            (.same(isComplete: true), Self.hex("01 82 01")),
            (
                .digests([1, 2], isComplete: false),
                Self.hex("01 83 00 00000002", Self.int(1), Self.int(2))
            ),
            (
                .entries(differences),
                Self.hex(
                    "01 84 00000102 00000001", Self.key, "00000001", Self.evictedBytes)
            ),
            (.later, Self.hex("01 85")),
        ]
        for (reply, expected) in table {
            #expect(Self.written(reply) == expected)
            #expect(try ExchangeReader.reply(expected.span) == reply)
            var out: [UInt8] = []
            ResponseWriter.append(.exchanged(reply), to: &out)
            #expect(out == expected)
        }
    }

    // MARK: Round trips

    @Test(arguments: ExchangeVersion.allCases)
    func `random exchanges come back as they were`(version: ExchangeVersion) throws {
        FuzzTests.tellSeed()
        var values = RandomValues(seed: FuzzTests.seed)
        for _ in 0..<2_000 {
            let exchange = values.exchange()
            #expect(
                try ExchangeReader.exchange(Self.written(exchange, in: version).span) == exchange)
            let reply = values.reply()
            #expect(try ExchangeReader.reply(Self.written(reply, in: version).span) == reply)
        }
    }

    @Test func `an exchange is read from a request, whatever its type and query`() throws {
        var reader = RequestReader()
        var batch = Batch()
        let body = Self.written(.compare(digest: 3))
        for type in ["multipart/form-data", "application/json", "application/octet-stream"] {
            batch.removeAll()
            let (operation, _) = try reader.read(
                route: .exchange, query: bytes("a=b&zone=%zz").span,
                body: body.span, contentType: bytes(type).span, holdHeader: nil, into: &batch)
            guard case .exchange(.compare(digest: 3, _, _), .v1) = operation else {
                Issue.record("not read: \(operation)")
                continue
            }
        }
        var request = Request(.exchange)
        request.body = Self.hex("03 02", Self.int(3))
        #expect(refusal(request)?.contains("got version 3") == true)
    }

    // MARK: Durations

    @Test func `renewals are rounded up to milliseconds, so that no lease is lengthened`() throws {
        let table: [(TimeSpan, Int64)] = [
            (0, 0), (1, 1), (999_999, 1), (1_000_000, 1), (1_000_001, 2), (-5, 0),
            (.max, 4_294_967_295),
        ]
        for (age, milliseconds) in table {
            var changes = Changes(isSameZone: false)
            changes.bytes = Self.hex(Self.key)
            changes.renewals = [
                Changes.Renewal(
                    key: ByteRange(start: 0, count: 10), version: 1, age: age)
            ]
            let read = try ExchangeReader.exchange(Self.written(.changes(changes)).span)
            changes.renewals[0].age = milliseconds * TimeSpan.millisecond
            #expect(read == .changes(changes))

            var reply = ChangesReply()
            reply.heard = [ChangesReply.Heard(renewal: 0, age: age)]
            let answer = try ExchangeReader.reply(Self.written(.changes(reply)).span)
            reply.heard[0].age = milliseconds * TimeSpan.millisecond
            #expect(answer == .changes(reply))
        }
    }

    /// A bilibili node whose clock was set back cannot tell the age of a heartbeat.
    @Test func `an age that is not known is sent as none`() throws {
        var record = try Self.held()
        record.age = -5
        var changes = Changes(isSameZone: true)
        changes.records = [record]
        let read = try ExchangeReader.exchange(Self.written(.changes(changes)).span)
        changes.records[0].age = 0
        #expect(read == .changes(changes))
    }

    // MARK: Sizes

    /// A host name has up to 253 characters, and a port comes on top.
    @Test func `an origin that is longer than its length byte can tell is cut`() throws {
        var record = Self.cancelled
        record.origin = Array(repeating: 0x61, count: 259)
        var changes = Changes(isSameZone: true)
        changes.records = [record]
        let read = try ExchangeReader.exchange(Self.written(.changes(changes)).span)
        changes.records[0].origin.removeLast(4)
        #expect(read == .changes(changes))
    }

    @Test func `a thousand renewals are read into two arrays`() throws {
        var changes = Changes(isSameZone: true)
        for index in 0..<1_000 {
            let key = try #require(
                InstanceKey(
                    env: bytes("dev"), appid: bytes("a.b"), zone: bytes("z"),
                    hostname: bytes("h\(index)")))
            let range = ByteRange(start: changes.bytes.count, count: key.packed.count)
            changes.bytes += key.packed
            changes.renewals.append(Changes.Renewal(key: range, version: 1, age: 0))
        }
        guard
            case .changes(let read) = try ExchangeReader.exchange(
                Self.written(.changes(changes)).span)
        else {
            Issue.record("not read as changes")
            return
        }
        #expect(read == changes)
        // Room is made once, and not for more than came.
        #expect(read.bytes.capacity < 65 * 1_000 && read.renewals.capacity < 1_100)
    }
}
