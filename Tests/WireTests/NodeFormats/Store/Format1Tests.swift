import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryWire

/// The records of store format 1, which a node reads and never writes.
@Suite struct Format1Tests {
    private typealias Bytes = ExchangeTests
    private static let head = "01" + Bytes.key + Bytes.int(7) + Bytes.int(3)

    private func read(_ digits: String...) throws(Rejection) -> Record {
        let bytes = Bytes.hex(digits.joined())
        return try Format1Reader.record(bytes.span, WireLimits()).whole()
    }

    @Test func `an instance has these bytes`() throws {
        let record = try read(
            Self.head, "03 6e3a31 02", Bytes.int(1), Bytes.int(2), "00000014", Bytes.content)
        let content = try #require(HeldContent.read(Bytes.hex(Bytes.content), WireLimits()))
        let state = Record.State(content: content, status: .waiting, registered: 1, upSince: 2)
        let key = InstanceKey(packed: Bytes.hex(Bytes.key))
        #expect(
            record
                == Record(
                    key: key, version: 7, kind: .instance(state), origin: bytes("n:1"), age: 3))
    }

    @Test func `a removal has no content, and no negative age`() throws {
        #expect(try read(Self.head, "00 00").kind == .cancelled)
        let eviction = try read("01", Bytes.key, Bytes.int(7), Bytes.int(.min), "00 03")
        #expect(eviction.kind == .evicted && eviction.age == 0)
    }

    @Test(arguments: [
        ("02", "the record has version 2"),
        (head + "00 04", "a record of kind 4 has a key of another kind"),
        (head + "00 06", "there is no record of kind 6"),
        (head + "01 0a 00", "a text in a record is not UTF-8 or not printable"),
        (head + "ff 6e", "the key or record ends too early, after 29 bytes"),
        (head + "00 00 00", "the key or record has 1 bytes too many"),
        ("01 03646576 01ff 017a 0168", "a name in a key is empty, not UTF-8 or not printable"),
    ])
    func `a malformed record is refused with its cause`(digits: String, sentence: String) {
        #expect(#expect(throws: Rejection.self) { try read(digits) }?.message == sentence)
    }
}
