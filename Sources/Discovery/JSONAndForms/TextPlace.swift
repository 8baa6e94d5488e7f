import DiscoveryModel

/// Tells people where a text is wrong, and what is there.
package enum TextPlace {
    private static let quoteBytesMax = 24

    /// Columns count Unicode scalars.
    package static func name(of offset: Int, in text: Span<UInt8>, firstLine: Int = 1) -> String {
        var (line, column) = (firstLine, 1)
        for index in 0..<min(offset, text.count) where text[index] & 0xC0 != 0x80 {
            (line, column) = text[index] == 0x0A ? (line + 1, 1) : (line, column + 1)
        }
        return "line \(line), column \(column)"
    }

    /// Only one word is quoted, because a secret may follow.
    static func found(at offset: Int, in text: Span<UInt8>) -> String {
        let rest = text.extracting(droppingFirst: offset).extracting(first: quoteBytesMax).copied
        guard let first = String(decoding: rest, as: UTF8.self).unicodeScalars.first else {
            return "the end of the text"
        }
        if rest.span.firstInvalidUTF8 == 0 { return "bytes that are not UTF-8" }
        if first == "\n" || first == "\r" { return "a line end" }
        if first.properties.isWhitespace || Message.shown("\(first)") != "\(first)" {
            let digits = String(first.value, radix: 16, uppercase: true)
            return "the character U+\(String(repeating: "0", count: max(0, 4 - digits.count)))"
                + digits
        }
        let word = [rest[0]] + rest.dropFirst().prefix { $0 > 0x20 && !",:]}".utf8.contains($0) }
        return Message.quote(word.span)
    }

    /// `subject`: how the error names the text, for example "the body".
    package static func requireUTF8(_ text: Span<UInt8>, _ subject: String) throws(Rejection) {
        guard let offset = text.firstInvalidUTF8 else { return }
        throw Rejection("\(subject) is not valid UTF-8: \(name(of: offset, in: text))")
    }
}
