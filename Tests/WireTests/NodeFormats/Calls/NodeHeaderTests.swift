import Testing

@testable import DiscoveryCore
@testable import DiscoveryWire

@Suite struct NodeHeaderTests {
    @Test(arguments: [
        (0, "1 0000000000000000"), (0xC0FFEE, "1 0000000000c0ffee"),
        (UInt64.max, "1 ffffffffffffffff"),
    ])
    func `a node is named by version and id`(id: UInt64, value: String) {
        #expect(NodeHeader.name == "Discovery-Node")
        #expect(NodeHeader.value(NodeID(id)) == value)
        #expect(NodeHeader.read(bytes(value).span) == NodeID(id))
        #expect(NodeHeader.read(bytes(value.uppercased()).span) == NodeID(id))
    }

    @Test(arguments: [
        "", "1", "1 ", "x 0000000000c0ffee", "10000000000c0ffee00", "1 0000000000c0ffe",
        "1 0000000000c0ffee0", "1 0000000000c0ffeg", "1  000000000c0ffee0", "1 -00000000000c0ff",
        "é 000000000000000", "01 000000000c0ffee",
    ])
    func `garbage names nobody`(value: String) {
        #expect(NodeHeader.read(bytes(value).span) == nil)
    }

    /// A bilibili node is sent no drains.
    @Test func `a node with another digit is not taken for a bilibili node`() {
        #expect(NodeHeader.read(bytes("2 0000000000c0ffee").span) == NodeID(0xC0FFEE))
    }

    @Test func `no header names nobody`() {
        #expect(NodeHeader.read(nil) == nil)
    }
}
