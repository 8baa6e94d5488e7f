internal import DiscoveryCore
internal import DiscoveryWire
internal import Glibc

/// Turns the body of a registration into UTF-8. As RFC 7303 orders them, a byte order mark counts
/// first, then the charset of `Content-Type`, then the XML declaration.
enum BodyText {
    /// Only these go to iconv, which loads a library for each charset.
    private static let charsets = [
        "UTF-8", "UTF-16LE", "UTF-16BE", "US-ASCII", "ISO-8859-1", "ISO-8859-15", "WINDOWS-1251",
        "WINDOWS-1252", "GBK", "GB2312", "GB18030", "BIG5", "SHIFT_JIS", "EUC-JP", "EUC-KR",
    ]

    static func utf8(_ body: [UInt8], contentType: String) throws(Rejection) -> [UInt8] {
        if body.starts(with: [0xEF, 0xBB, 0xBF]) {
            return try convert(Array(body[3...]), from: "UTF-8")
        }
        if body.starts(with: [0xFF, 0xFE]) || body.starts(with: [0xFE, 0xFF]) {
            return try convert(Array(body[2...]), from: body[0] == 0xFF ? "UTF-16LE" : "UTF-16BE")
        }
        // Both forms begin with an ASCII character.
        if body.count >= 2, (body[0] == 0) != (body[1] == 0) {
            return try convert(body, from: body[0] == 0 ? "UTF-16BE" : "UTF-16LE")
        }
        // JSON has no charset (RFC 8259 11), so a label counts only where it is not UTF-8.
        if body.allSatisfy({ $0 < 0x80 })
            || !isXML(body) && String(validating: body, as: UTF8.self) != nil
        {
            return body
        }
        let start = String(decoding: body.prefix(200), as: UTF8.self).drop(while: \.isWhitespace)
        let declaration = start.hasPrefix("<?xml") ? start.prefix { $0 != ">" } : ""
        let named = value(of: "CHARSET", in: contentType) ?? value(of: "ENCODING", in: declaration)
        // .NET declares UTF-16 in a string, whatever that is sent in.
        let charset = named == "UTF-16" || named == "UTF8" ? "UTF-8" : named ?? "UTF-8"
        guard charsets.contains(charset) else {
            throw Rejection(
                Message.wrong(
                    "the body's charset", Message.quote(charset),
                    mustBe: "one of " + charsets.joined(separator: ", ")))
        }
        return try convert(body, from: charset)
    }

    /// As `utf8`, but takes what release 1.1 does, and says what is wrong with it: XML whose
    /// `Content-Type` does not fit, and JSON with invalid bytes.
    static func lenientUTF8(_ body: [UInt8], contentType: String) throws(Rejection)
        -> (text: [UInt8], mistake: String?)
    {
        do {
            return (try utf8(body, contentType: contentType), nil)
        } catch {
            let text = body.starts(with: [0xEF, 0xBB, 0xBF]) ? Array(body[3...]) : body
            if text.first(where: { $0 > 0x20 }) == UInt8(ascii: "{") {
                return (Array(String(decoding: text, as: UTF8.self).utf8), error.message)
            }
            let mistake = error
            do {
                return (try utf8(text, contentType: ""), mistake.message)
            } catch {
                throw mistake
            }
        }
    }

    static func isXML(_ text: [UInt8]) -> Bool { text.first { $0 > 0x20 } == UInt8(ascii: "<") }

    /// In capitals.
    private static func value(of name: String, in text: some StringProtocol) -> String? {
        let words = text.uppercased().split { " \t\r\n;=\"'?".contains($0) }
        return words.drop { $0 != name }.dropFirst().first.map(String.init)
    }

    private static func convert(_ bytes: [UInt8], from charset: String) throws(Rejection) -> [UInt8]
    {
        guard let converter = unsafe iconv_open("UTF-8", charset),
            Int(bitPattern: converter) != -1
        else { throw Rejection("this node cannot read \(charset): send the body in UTF-8") }
        defer { unsafe iconv_close(converter) }
        // No byte of these charsets becomes more than three.
        var (input, output) = (bytes, [UInt8](repeating: 0, count: 3 * bytes.count + 1))
        var (unread, room) = (input.count, output.count)
        unsafe input.withUnsafeMutableBytes { input in
            unsafe output.withUnsafeMutableBytes { output in
                var source = unsafe input.baseAddress?.assumingMemoryBound(to: CChar.self)
                var target = unsafe output.baseAddress?.assumingMemoryBound(to: CChar.self)
                _ = unsafe iconv(converter, &source, &unread, &target, &room)
            }
        }
        output.removeLast(room)
        if unread == 0 { return output }
        let lines = output.split(separator: 0x0A, omittingEmptySubsequences: false)
        let column = String(decoding: lines.last ?? [], as: UTF8.self).count + 1
        throw Rejection(
            "the body is not valid \(charset): line \(lines.count), column \(column); "
                + "send it in UTF-8, or name its charset in Content-Type")
    }
}
