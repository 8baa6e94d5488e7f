extension Span<UInt8> {
    /// Where the bytes stop being UTF-8; nil if they are valid. Allocates nothing.
    package var firstInvalidUTF8: Int? {
        do {
            _ = try UTF8Span(validating: self)
            return nil
        } catch {
            return error.byteOffsets.lowerBound
        }
    }

    /// Nil if the bytes are valid already. Each byte of a broken character becomes one U+FFFD, as
    /// in Go. `String(decoding:)` writes fewer, which would give a stored instance another key.
    package var repairedUTF8: [UInt8]? {
        if firstInvalidUTF8 == nil { return nil }
        var (parser, input, out) = (UTF8.ForwardParser(), copied.makeIterator(), [UInt8]())
        while true {
            switch parser.parseScalar(from: &input) {
            case .valid(let character): out += character
            case .error(let length): for _ in 0..<length { out += UTF8.encodedReplacementCharacter }
            case .emptyInput: return out
            }
        }
    }
}
