/// A header line. The ranges are offsets in the bytes that it was read from.
struct FieldLine {
    let name: Range<Int>
    /// Without the white space around it.
    let value: Range<Int>

    static let usualHeaderCount = 10

    @inline(__always)
    init(_ line: Range<Int>, of bytes: Span<UInt8>) throws(Violation) {
        var colon = line.lowerBound &+ Self.usualCount(in: bytes, from: line.lowerBound)
        while colon < line.upperBound, bytes[colon] != 0x3A, Self.isToken(bytes[colon]) {
            colon &+= 1
        }
        guard colon > line.lowerBound, colon < line.upperBound, bytes[colon] == 0x3A else {
            let isFolded =
                line.isEmpty || bytes[line.lowerBound] == 0x20 || bytes[line.lowerBound] == 0x09
            throw isFolded ? .foldedField : .malformedFieldName
        }
        var control = bytes.firstControl(from: colon)
        while control < line.upperBound {
            guard bytes[control] == 0x09 else { throw .malformedFieldValue }
            control = bytes.firstControl(from: control + 1)
        }
        name = line.lowerBound..<colon
        value = Self.trimmed(colon + 1..<line.upperBound, of: bytes)
    }

    /// How many of the 16 bytes from `start` on are letters, digits and dashes, up to the first
    /// that is none. 0 if there are fewer than 16. Blocks halve the instructions of a line.
    @inline(__always)
    private static func usualCount(in bytes: Span<UInt8>, from start: Int) -> Int {
        guard let block = bytes.block(at: start) else { return 0 }
        @inline(__always)
        func outside(_ first: Unicode.Scalar, _ count: UInt8) -> SIMDMask<SIMD16<Int8>> {
            (block &- Block(repeating: UInt8(ascii: first))) .>= Block(repeating: count)
        }
        let marks = outside("a", 26) .& outside("A", 26) .& outside("0", 10) .& outside("-", 1)
        return marks.firstLane ?? 16
    }

    @inline(__always)
    private static func trimmed(_ value: Range<Int>, of bytes: Span<UInt8>) -> Range<Int> {
        var (start, end) = (value.lowerBound, value.upperBound)
        while start < end, bytes[start] == 0x20 || bytes[start] == 0x09 { start += 1 }
        while start < end, bytes[end - 1] == 0x20 || bytes[end - 1] == 0x09 { end -= 1 }
        return start..<end
    }

    /// Where the value of the first header of that name is, in a head that has been read before.
    /// `start`: the beginning of a line.
    static func value(of name: StaticString, in head: Span<UInt8>, from start: Int = 0)
        -> Range<Int>?
    {
        var start = start
        while let feed = head.lineFeed(in: start..<head.count) {
            let colon = start + name.utf8CodeUnitCount
            if colon < feed, head[colon] == 0x3A, head.hasAnyCase(name, at: start..<colon) {
                return trimmed(colon + 1..<feed - 1, of: head)
            }
            start = feed + 1
        }
        return nil
    }

    /// Tells where the name and the value of each header are, in a head that has been read before.
    static func forEach(in head: Span<UInt8>, _ use: (Range<Int>, Range<Int>) -> Void) {
        var start = 0
        while let feed = head.lineFeed(in: start..<head.count) {
            // The first line and the last do not begin with a token and a colon.
            let colon = start + tokenCount(head.extracting(start..<feed))
            if colon > start, head[colon] == 0x3A {
                use(start..<colon, trimmed(colon + 1..<feed - 1, of: head))
            }
            start = feed + 1
        }
    }

    /// All headers of a head that has been read before.
    static func all(in head: Span<UInt8>) -> [(name: String, value: String)] {
        var headers: [(name: String, value: String)] = []
        headers.reserveCapacity(usualHeaderCount)
        forEach(in: head) { headers.append((text(head.extracting($0)), text(head.extracting($1)))) }
        return headers
    }

    /// A name or a value as text. A tab becomes a space, so that `headLines` takes the text.
    static func text(_ bytes: Span<UInt8>) -> String {
        unsafe String(unsafeUninitializedCapacity: bytes.count) { text in
            for index in bytes.indices {
                unsafe text[index] = bytes[index] == 0x09 ? 0x20 : bytes[index]
            }
            return bytes.count
        }
    }

    /// How many bytes the token at the start has.
    @inline(__always)
    static func tokenCount(_ bytes: Span<UInt8>) -> Int {
        for index in 0..<bytes.count where !isToken(bytes[index]) { return index }
        return bytes.count
    }

    /// Bytes of a token (RFC 9110, 5.6.2): letters, digits and ``!#$%&'*+-.^_`|~``.
    @inline(__always)
    static func isToken(_ byte: UInt8) -> Bool {
        // Letters first, because nearly all bytes are.
        if (byte | 0x20) &- UInt8(ascii: "a") < 26 { return true }
        let below64: UInt64 = 0x03FF_6CFA_0000_0000
        let below128: UInt64 = 0x57FF_FFFF_C7FF_FFFE
        if byte < 64 { return below64 &>> UInt64(byte) & 1 == 1 }
        if byte < 128 { return below128 &>> UInt64(byte - 64) & 1 == 1 }
        return false
    }
}

extension Span<UInt8> {
    /// How many CR and LF bytes are at the start.
    @inline(__always)
    var lineEndCount: Int {
        for index in indices where self[index] != 0x0D && self[index] != 0x0A { return index }
        return count
    }
}

/// Returns a first line and headers, each with its line end. A control byte in a text is a
/// programming error and traps.
func headLines(_ first: String, _ headers: [(name: String, value: String)]) -> [UInt8] {
    func write(_ text: String, _ end: StaticString, to out: inout OutputSpan<UInt8>) {
        let bytes = text.utf8.span
        let isPlain = bytes.indices.allSatisfy { bytes[$0] >= 0x20 && bytes[$0] != 0x7F }
        precondition(isPlain, "control byte in \(text)")
        out.write(bytes)
        out.write(end)
    }
    let count = headers.reduce(first.utf8.count + 2) { $0 + $1.0.utf8.count + $1.1.utf8.count + 4 }
    // The callers append a few more bytes.
    let bytes = [UInt8](capacity: count + 8) { out in
        write(first, "\r\n", to: &out)
        for (name, value) in headers {
            write(name, ": ", to: &out)
            write(value, "\r\n", to: &out)
        }
    }
    return bytes
}
