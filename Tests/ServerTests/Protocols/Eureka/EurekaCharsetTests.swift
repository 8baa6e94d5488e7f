import DiscoveryWire
import Testing

@testable import DiscoveryEureka

@Suite struct EurekaCharsetTests {
    private func text(_ start: String, _ bytes: [UInt8], type: String = "") throws -> String {
        String(decoding: try BodyText.utf8(start.utf8 + bytes, contentType: type), as: UTF8.self)
    }

    @Test func `a mark counts before Content-Type, and that before the declaration`() throws {
        let (declared, latin) = ("<?xml encoding='gbk'?>", #"text/xml; charset="iso-8859-1""#)
        #expect(try text(declared, [0xD6, 0xD0]) == declared + "中")
        #expect(try text(declared, [0xD6, 0xD0], type: latin) == declared + "ÖÐ")
        #expect(try text("\u{FEFF}<é", [], type: latin) == "<é")
        for bytes: [UInt8] in [[0xFF, 0xFE, 0x3C, 0, 0xE9, 0], [0, 0x3C, 0, 0xE9]] {
            #expect(try text("", bytes, type: latin) == "<é")
        }
        #expect(try text("{é", [], type: latin) == "{é" && text("{", [0xE9], type: latin) == "{é")
    }

    @Test func `a wrong label and invalid bytes in JSON are only mistakes`() throws {
        let xml = try BodyText.lenientUTF8(Array("<é".utf8), contentType: "a;charset=us-ascii")
        #expect(xml.text == Array("<é".utf8) && xml.mistake != nil)
        let json = try BodyText.lenientUTF8([0x7B, 0xE9], contentType: "")
        #expect(json.text == Array("{\u{FFFD}".utf8) && json.mistake != nil)
        #expect(throws: Rejection.self) { try BodyText.lenientUTF8([0x3C, 0xE9], contentType: "") }
    }

    @Test func `bytes of another charset are refused with their place`() {
        let wrong = #expect(throws: Rejection.self) { try text("{\n é", [0xE9, 0x20]) }
        #expect(wrong?.message.hasPrefix("the body is not valid UTF-8: line 2, column 3") == true)
        let unknown = #expect(throws: Rejection.self) { try text("<é", [], type: "a;charset=x") }
        #expect(unknown?.message.contains("charset is X; it must be one of UTF-8") == true)
    }
}
