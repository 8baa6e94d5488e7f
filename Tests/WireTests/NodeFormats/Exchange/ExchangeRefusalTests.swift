import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryWire

/// What is refused of the bytes of another node, each with its sentence.
@Suite struct ExchangeRefusalTests {
    private typealias Bytes = ExchangeTests

    private func refusal(_ bytes: [UInt8], isReply: Bool = false) -> String? {
        do {
            if isReply {
                _ = try ExchangeReader.reply(bytes.span)
            } else {
                _ = try ExchangeReader.exchange(bytes.span)
            }
            return nil
        } catch {
            #expect(error.refusal == .invalid)
            return error.message
        }
    }

    // MARK: Frame

    @Test(arguments: [
        ("", "the replication message ends too early, after 0 bytes"),
        ("01", "the replication message ends too early, after 1 bytes"),
        ("00 02", "this node speaks the replication protocol versions 1, 2, got version 0"),
        ("03 02", "this node speaks the replication protocol versions 1, 2, got version 3"),
        ("01 00", "there is no replication message of kind 0"),
        ("01 05", "there is no replication message of kind 5"),
        ("01 82", "a replication message of kind 130 is an answer"),
        ("01 02 00000000000000", "the replication message ends too early, after 9 bytes"),
        ("01 02 0000000000000000 00", "the replication message has 1 bytes too many"),
        ("01 01 02 00000000 00000000", "a flag of the replication message must be 0 or 1, got 2"),
    ])
    func `the frame of a question is strict`(digits: String, sentence: String) {
        #expect(refusal(Bytes.hex(digits)) == sentence)
    }

    @Test(arguments: [
        ("01 02 0000000000000000", "a replication message of kind 2 is not an answer"),
        ("01 87", "there is no replication message of kind 135"),
        ("01 82 02", "a flag of the replication message must be 0 or 1, got 2"),
        ("01 83 02 00000000", "a flag of the replication message must be 0 or 1, got 2"),
        ("01 85 00", "the replication message has 1 bytes too many"),
    ])
    func `so is that of an answer`(digits: String, sentence: String) {
        #expect(refusal(Bytes.hex(digits), isReply: true) == sentence)
    }

    // MARK: Lists

    /// Four billion of each, in messages of a few bytes: refused before room is made.
    @Test(arguments: [
        ("01 01 00 ffffffff", "renewals"), ("01 01 00 00000000 ffffffff", "records"),
        ("01 03 ffffffff 0000", "numbers"), ("01 03 80000000 0000", "numbers"),
        ("01 03 00000000 ffffffff", "entries"),
    ])
    func `a count is never believed beyond the bytes there are`(digits: String, things: String) {
        let sentence = refusal(Bytes.hex(digits))
        #expect(sentence?.contains("\(things), but has only") == true)
    }

    @Test(arguments: [
        ("01 81 ffffffff", "numbers"), ("01 81 00000000 ffffffff", "renewals"),
        ("01 81 00000000 00000000 ffffffff", "records"),
        ("01 81 00000000 00000000 00000000 ffffffff", "keys"), ("01 83 00 ffffffff", "numbers"),
        ("01 83 00 20000000 00", "numbers"), ("01 84 00000000 ffffffff", "keys"),
        ("01 84 00000000 00000000 ffffffff", "records"),
    ])
    func `nor is one in an answer`(digits: String, things: String) {
        let sentence = refusal(Bytes.hex(digits), isReply: true)
        #expect(sentence?.contains("\(things), but has only") == true)
    }

    @Test func `lists of the shortest there can be are taken`() {
        let key = "0161 0162 0163 0164"
        let renewal = key + Bytes.int(1) + "00000000"
        let record = key + Bytes.int(1) + Bytes.int(0) + "00 00"
        let entry = key + Bytes.int(1) + Bytes.int(2)
        let questions = [
            Bytes.hex("01 01 00 00000002", renewal, renewal, "00000000"),
            Bytes.hex("01 01 00 00000000 00000002", record, record),
            Bytes.hex("01 03 00000000 00000002", entry, entry),
        ]
        for question in questions { #expect(refusal(question) == nil) }
        let answers = [
            Bytes.hex("01 81 00000000 00000000 00000000 00000002", key, key),
            Bytes.hex("01 84 00000000 00000000 00000002", record, record),
        ]
        for answer in answers { #expect(refusal(answer, isReply: true) == nil) }
    }

    /// Each would be looked through once more.
    @Test func `a part is asked about once`() {
        #expect(refusal(Bytes.hex("01 03 00000002 0007 0008 00000000")) == nil)
        #expect(
            refusal(Bytes.hex("01 03 00000003 0007 0008 0007 00000000"))
                == "the replication message names a part twice")
    }

    // MARK: Names

    @Test(arguments: [
        "00 0161 017a 0168", "03646576 0161 017a 017f", "03646576 0161 017a 0100",
        "03646576 0161 017a 01c3", "03646576 01ff 017a 0168", "03646576 0161 03eda080 0168",
    ])
    func `names are held to the rules of a registration`(key: String) {
        // Long enough for each of the lists.
        let rest = Bytes.int(5) + Bytes.int(9) + "00000000"
        let questions = [
            Bytes.hex("01 01 00 00000001", key, rest),
            Bytes.hex("01 03 00000000 00000001", key, rest),
            Bytes.hex("01 01 00 00000000 00000001", key, rest),
        ]
        let sentence = "a name in the replication message is empty, not UTF-8 or not printable"
        for question in questions { #expect(refusal(question) == sentence) }
        let answers = [
            Bytes.hex("01 81 00000000 00000000 00000000 00000001", key, rest),
            Bytes.hex("01 84 00000000 00000001", key, rest),
        ]
        for answer in answers { #expect(refusal(answer, isReply: true) == sentence) }
    }

    @Test func `a key ends with its fourth field`() {
        let short = Bytes.hex(
            "01 01 00 00000000 00000001 03646576 0161 017a f068", Bytes.int(5), Bytes.int(9),
            "00 00")
        #expect(
            refusal(short) == "the replication message ends too early, after \(short.count) bytes")
    }

    // MARK: Records

    private func cancel(origin: String, kind: String = "00") -> [UInt8] {
        Bytes.hex(
            "01 01 00 00000000 00000001", Bytes.key, Bytes.int(7), Bytes.int(0), origin, kind)
    }

    @Test func `an origin is text, or nothing`() {
        for origin in ["00", "01 6e", "02 c3a4"] { #expect(refusal(cancel(origin: origin)) == nil) }
        for origin in ["01 0a", "01 7f", "01 c3", "02 6e00"] {
            #expect(
                refusal(cancel(origin: origin))
                    == "a text in a record is not UTF-8 or not printable")
        }
        let short = cancel(origin: "ff 6e")
        #expect(
            refusal(short) == "the replication message ends too early, after \(short.count) bytes")
    }

    @Test func `a record is an instance, a deregistration, an eviction or a drain`() {
        #expect(refusal(cancel(origin: "00", kind: "03")) == nil)
        #expect(
            refusal(cancel(origin: "00", kind: "04"))
                == "a record of kind 4 has a key of another kind")
        for kind in [6, 255] {
            let digits = String(kind + 256, radix: 16).dropFirst()
            #expect(
                refusal(cancel(origin: "00", kind: String(digits)))
                    == "there is no record of kind \(kind)")
        }
    }

    @Test func `durations are never negative`() throws {
        let bytes = Bytes.hex(
            "01 01 00 00000000 00000002", Bytes.key, Bytes.int(.min), Bytes.int(.min), "00 01",
            Bytes.int(-1), Bytes.int(.min), "00000014", Bytes.content, Bytes.key, Bytes.int(7),
            Bytes.int(-1), "00 00")
        guard case .changes(let changes) = try ExchangeReader.exchange(bytes.span) else {
            Issue.record("not read as changes")
            return
        }
        #expect(changes.records.map(\.age) == [0, 0])
        #expect(changes.records.map(\.version) == [.min, 7])
        let state = try #require(changes.records[0].state)
        #expect(state.registered == WallTime(-1) && state.upSince == .min)
    }
}
