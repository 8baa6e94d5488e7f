extension ArraySlice<UInt8> {
    /// A no-break space, a zero-width space and a byte order mark, which editors and web pages add.
    private static let invisibles: [[UInt8]] = [
        [0xC2, 0xA0], [0xE2, 0x80, 0x8B], [0xEF, 0xBB, 0xBF],
    ]

    /// The text without white space at its ends.
    package var trimmed: ArraySlice<UInt8> {
        func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || (0x09...0x0D).contains(byte) }
        var text = self
        while let first = text.first, let last = text.last {
            if isSpace(first) {
                text.removeFirst()
            } else if isSpace(last) {
                text.removeLast()
            } else if Swift.max(first, last) < 0x80 {
                break
            } else if let mark = Self.invisibles.first(where: { text.starts(with: $0) }) {
                text.removeFirst(mark.count)
            } else if let mark = Self.invisibles.first(where: { text.suffix($0.count) == $0[...] })
            {
                text.removeLast(mark.count)
            } else {
                break
            }
        }
        return text
    }

    package var isPadded: Bool { trimmed.count < count }
}
