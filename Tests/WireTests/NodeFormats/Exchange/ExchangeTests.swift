import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryWire

/// The messages between nodes of this project come back as they were written.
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

    static func written(_ exchange: Exchange) -> [UInt8] {
        var out: [UInt8] = []
        ExchangeWriter.append(exchange, to: &out)
        return out
    }

    static func written(_ reply: ExchangeReply) -> [UInt8] {
        var out: [UInt8] = []
        ExchangeWriter.append(reply, to: &out)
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

    // MARK: Round trips

    @Test func `random exchanges come back as they were`() throws {
        FuzzTests.tellSeed()
        var values = RandomValues(seed: FuzzTests.seed)
        for _ in 0..<2_000 {
            let exchange = values.exchange()
            #expect(
                try ExchangeReader.exchange(Self.written(exchange).span) == exchange)
            let reply = values.reply()
            #expect(try ExchangeReader.reply(Self.written(reply).span) == reply)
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
            guard case .exchange(.compare(digest: 3, _, _)) = operation else {
                Issue.record("not read: \(operation)")
                continue
            }
        }
        var request = Request(.exchange)
        for version in [1, 3] as [UInt8] {
            request.body = [version] + body.dropFirst()
            #expect(refusal(request)?.contains("got version \(version)") == true)
        }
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
    }
}
