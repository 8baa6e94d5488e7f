import DiscoveryModel

/// Says where a text stops being JSON, and names the mistakes that people make when they type it.
package enum JSONMistake {
    /// Only one word is quoted, because a secret may follow.
    private static let quoteBytesMax = 24

    /// `expected`: what could have come at `offset`.
    static func text(at offset: Int, in text: Span<UInt8>, expected: String, firstLine: Int)
        -> String
    {
        let offset = min(offset, text.count)
        let rest = text.extracting(offset...).extracting(first: quoteBytesMax).copied
        var last = offset - 1
        while last >= 0, text[last] <= 0x20 { last -= 1 }
        if last >= 0, text[last] == UInt8(ascii: ","),
            rest.starts(with: "}".utf8) || rest.starts(with: "]".utf8)
        {
            let place = place(of: last, in: text, firstLine: firstLine)
            return "\(place): remove the comma behind the last item"
        }
        let cause =
            text.extracting(first: 8).copied.contains(0)
            ? "the text has zero bytes, as in UTF-16, but must be UTF-8"
            : cause(rest, expected: expected)
        return "\(place(of: offset, in: text, firstLine: firstLine)): \(cause)"
    }

    /// Columns count Unicode scalars.
    package static func place(of offset: Int, in text: Span<UInt8>, firstLine: Int = 1) -> String {
        var (line, column) = (firstLine, 1)
        for index in 0..<offset where text[index] & 0xC0 != 0x80 {
            (line, column) = text[index] == 0x0A ? (line + 1, 1) : (line, column + 1)
        }
        return "line \(line), column \(column)"
    }

    private static func cause(_ rest: [UInt8], expected: String) -> String {
        guard let first = String(decoding: rest, as: UTF8.self).unicodeScalars.first else {
            return "the text ends too early; expected \(expected)"
        }
        switch first {
        case "/" where rest.starts(with: "//".utf8) || rest.starts(with: "/*".utf8), "#":
            return "JSON has no comments"
        case "'", "`", "‘", "’", "“", "”", "„":
            return "strings need plain double quotes, got \(first)"
        case "\n", "\r": return "expected \(expected), got a line end"
        case _ where first.properties.isWhitespace || Message.shown("\(first)") != "\(first)":
            let digits = String(first.value, radix: 16, uppercase: true)
            let zeros = String(repeating: "0", count: max(0, 4 - digits.count))
            return "expected \(expected), got the character U+\(zeros)\(digits)"
        default:
            let word =
                [rest[0]] + rest.dropFirst().prefix { $0 > 0x20 && !",:]}".utf8.contains($0) }
            return "expected \(expected), got \(Message.quote(word.span))"
        }
    }
}
