/// Says where a text stops being JSON, and names the mistakes that people make when they type it.
enum JSONMistake {
    static func text(at offset: Int, in span: Span<UInt8>) -> String {
        let bytes = span.indices.map { span[$0] }
        let (before, rest) = (bytes.prefix(offset), bytes.dropFirst(offset))
        var (place, cause) = (before.endIndex, "the text ends too early")
        if let last = before.lastIndex(where: { $0 > 0x20 }), bytes[last] == UInt8(ascii: ","),
            rest.starts(with: "}".utf8) || rest.starts(with: "]".utf8)
        {
            (place, cause) = (last, "remove the comma behind the last item")
        } else if rest.starts(with: "/".utf8) || rest.starts(with: "#".utf8) {
            cause = "JSON has no comments"
        } else if !rest.isEmpty {
            let line = Array(rest.prefix { $0 != 0x0A && $0 != 0x0D })
            cause = "unexpected " + (line.isEmpty ? "line end" : Message.quote(line.span))
        }
        let lines = bytes[..<place].split(separator: 0x0A, omittingEmptySubsequences: false)
        let column = String(decoding: lines.last ?? [], as: UTF8.self).count + 1
        return "line \(lines.count), column \(column): \(cause)"
    }
}
