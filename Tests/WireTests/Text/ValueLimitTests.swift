import Testing

@testable import DiscoveryWire

/// A value takes far more memory than the two bytes that it may have in the text.
@Suite struct ValueLimitTests {
    private func list(of item: String, count: Int) -> [UInt8] {
        bytes("[" + String(repeating: item + ",", count: count) + "0]")
    }

    @Test func `a text of millions of tiny values is refused, whoever reads it`() {
        let text = list(of: "0", count: 1_400_000)
        let rejection = #expect(throws: Rejection.self) { try JSONTree.read(text.span, "the text") }
        #expect(rejection?.message == "the text has too many values")
        #expect(JSONOutline(text, depth: 1, opensLists: true).members.count == 1_000_000)
    }

    @Test func `values of a usual size have no limit of their own`() throws {
        let text = list(of: #""abcde""#, count: 1_400_000)
        #expect(try JSONTree.read(text.span, "the text").items.count == 1_400_001)
    }
}
