import DiscoveryWire
import Testing

@testable import DiscoveryEureka

@Suite struct EurekaCharsetTests {
    private static let xml = """
        <instance><instanceId>ID</instanceId><app>A</app><hostName>h</hostName>
        <ipAddr>::1</ipAddr><dataCenterInfo><name>MyOwn</name></dataCenterInfo></instance>
        """
    private static let json = """
        {"instance":{"instanceId":"ID","app":"A","hostName":"h",
        "ipAddr":"::1","dataCenterInfo":{"name":"MyOwn"}}}
        """

    private func id(in body: [UInt8]) throws -> String {
        String(decoding: try EurekaRegistration(body: body.span, app: "a").id, as: UTF8.self)
    }

    private func refusal(of form: String, id bytes: [UInt8]) -> String? {
        let body = Array(form.utf8).replacing("ID".utf8, with: bytes)
        return #expect(throws: Rejection.self) { try id(in: body) }?.message
    }

    private func utf16(_ text: String, isBigEndian: Bool) -> [UInt8] {
        text.utf16.map { isBigEndian ? $0.byteSwapped : $0 }
            .flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
    }

    @Test(arguments: ["", "\u{FEFF}", "\r\n"], [xml, json])
    func `UTF-8 is read as people save it`(start: String, form: String) throws {
        #expect(try id(in: Array((start + form.replacing("ID", with: "é中")).utf8)) == "é中")
    }

    @Test(arguments: ["", "\u{FEFF}", "\n"], [false, true])
    func `XML is read in UTF-16`(start: String, isBigEndian: Bool) throws {
        let text = start + Self.xml.replacing("ID", with: "é中")
        #expect(try id(in: utf16(text, isBigEndian: isBigEndian)) == "é中")
    }

    @Test func `a mistake in UTF-16 is not blamed on the charset`() {
        let body = utf16("\u{FEFF}" + Self.xml.replacing("ID", with: "a & b"), isBigEndian: false)
        let message = #expect(throws: Rejection.self) { try id(in: body) }?.message
        #expect(message?.contains("not well-formed") == true)
    }

    @Test func `the false declaration of .NET is ignored`() throws {
        let text = #"<?xml version="1.0" encoding="utf-16"?>"# + Self.xml.replacing("ID", with: "é")
        #expect(try id(in: Array(text.utf8)) == "é")
    }

    /// Latin-1, GBK, and a character of UTF-8 that is cut.
    @Test(arguments: [[0xE9], [0xD6, 0xD0], [0xE4, 0xB8]] as [[UInt8]])
    func `bytes of another charset are refused with their place`(bytes: [UInt8]) {
        let cause = "the body is not valid UTF-8: line"
        #expect(refusal(of: Self.json, id: bytes) == "\(cause) 1, column 28")
        let declared = "<?xml version='1.0' encoding='ISO-8859-1'?>\n" + Self.xml
        #expect(refusal(of: declared, id: bytes) == "\(cause) 2, column 23")
    }

    @Test func `half a surrogate pair is refused, and a whole pair is read`() throws {
        let message = refusal(of: Self.json, id: Array(#"\ud83d"#.utf8))
        #expect(message?.contains("column 28: expected both halves of a surrogate pair") == true)
        #expect(try id(in: Array(Self.json.replacing("ID", with: #"\ud83d\ude00"#).utf8)) == "😀")
    }
}
