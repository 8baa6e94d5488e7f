package import DiscoveryModel

/// Writes JSON as Go's `encoding/json` does. The caller must have reserved the room: each writer
/// has a bound beside it.
extension OutputSpan<UInt8> {
    /// Copies all bytes at once. `append` would check the room and store the count for each.
    @inlinable @inline(__always)
    package mutating func write(_ bytes: Span<UInt8>) {
        precondition(bytes.count <= freeCapacity, "too little room was reserved")
        unsafe withUnsafeMutableBufferPointer { room, count in
            unsafe bytes.withUnsafeBufferPointer {
                guard let source = $0.baseAddress, let start = room.baseAddress else { return }
                unsafe (start + count).initialize(from: source, count: $0.count)
            }
            count &+= bytes.count
        }
    }

    @inlinable @inline(__always)
    package mutating func write(_ text: StaticString) {
        let bytes = unsafe UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount)
        unsafe write(bytes.span)
    }

    /// Writes at most `JSONBound.integer` bytes.
    @inlinable @inline(__always)
    package mutating func write(_ value: Int64) {
        if value >= 10_000_000_000_000_000 {
            writeTimestamp(UInt64(value))
        } else {
            writeSmall(value)
        }
    }

    /// Wall times in nanoseconds have 19 digits. The last 16 are written in two groups of eight.
    /// An instance has five timestamps, and five copies of this code would crowd the cache.
    @usableFromInline @inline(never)
    mutating func writeTimestamp(_ value: UInt64) {
        let upper = value / 100_000_000
        let top = upper / 100_000_000
        if top >= 100 {
            append(UInt8(ascii: "0") &+ UInt8(truncatingIfNeeded: top / 100))
            append(UInt8(ascii: "0") &+ UInt8(truncatingIfNeeded: top / 10 % 10))
        } else if top >= 10 {
            append(UInt8(ascii: "0") &+ UInt8(truncatingIfNeeded: top / 10))
        }
        append(UInt8(ascii: "0") &+ UInt8(truncatingIfNeeded: top % 10))
        writeEight(upper &- top &* 100_000_000)
        writeEight(value &- upper &* 100_000_000)
    }

    /// Writes the eight digits of a value below 10^8. Splits the value into halves, then pairs,
    /// then digits. These lie side by side in one word, so one multiplication splits all of them.
    @inlinable @inline(__always)
    mutating func writeEight(_ value: UInt64) {
        let high = value / 10_000
        let halves = high | (value &- high &* 10_000) &<< 32
        let hundreds = (halves &* 10_486) &>> 20 & 0x7F_0000_007F
        let pairs = hundreds | (halves &- hundreds &* 100) &<< 16
        let tens = (pairs &* 103) &>> 10 & 0x000F_000F_000F_000F
        let digits = (tens | (pairs &- tens &* 10) &<< 8) | 0x3030_3030_3030_3030
        unsafe withUnsafeBytes(of: digits.littleEndian) {
            let bytes = unsafe $0.assumingMemoryBound(to: UInt8.self)
            unsafe write(bytes.span)
        }
    }

    @usableFromInline
    mutating func writeSmall(_ value: Int64) {
        var rest = value.magnitude
        if value < 0 { append(UInt8(ascii: "-")) }
        var digits = 1
        var limit: UInt64 = 10
        while digits < 19, rest >= limit {
            digits += 1
            limit &*= 10
        }
        let start = count
        append(repeating: UInt8(ascii: "0"), count: digits)
        var written = mutableSpan
        var index = start + digits
        while rest > 0 {
            let quotient = rest / 10
            index -= 1
            written[index] = UInt8(ascii: "0") &+ UInt8(truncatingIfNeeded: rest &- quotient &* 10)
            rest = quotient
        }
    }

    /// Writes a string without its quotes, escaped as bilibili nodes do, with at most
    /// `JSONBound.escaped` bytes for each byte. `bytes` must be UTF-8, as everything is that this
    /// module has read.
    package mutating func writeEscaped(_ bytes: Span<UInt8>) {
        var copied = 0
        var index = 0
        while index < bytes.count {
            let byte = bytes[index]
            if byte.escapeMark == 0 || (byte >= 0x7F && byte != 0xE2) {
                index &+= 1
                continue
            }
            var length = 1
            if byte == 0xE2 {
                guard OutputSpan.isSeparator(bytes, at: index) else {
                    index &+= 1
                    continue
                }
                length = 3
            }
            write(bytes.extracting(copied..<index))
            writeEscape(length == 3 ? bytes[index + 2] : byte)
            index += length
            copied = index
        }
        write(bytes.extracting(copied..<bytes.count))
    }

    /// Whether U+2028 or U+2029 is at `index`. Old JavaScript takes them for line ends.
    private static func isSeparator(_ bytes: Span<UInt8>, at index: Int) -> Bool {
        index + 2 < bytes.count && bytes[index + 1] == 0x80 && bytes[index + 2] & 0xFE == 0xA8
    }

    private mutating func writeEscape(_ byte: UInt8) {
        switch byte {
        case UInt8(ascii: "\""): write("\\\"")
        case UInt8(ascii: "\\"): write("\\\\")
        case 0x0A: write("\\n")
        case 0x0D: write("\\r")
        case 0x09: write("\\t")
        case 0xA8: write("\\u2028")
        case 0xA9: write("\\u2029")
        default:
            write("\\u00")
            append(OutputSpan.hexadecimal(byte >> 4))
            append(OutputSpan.hexadecimal(byte & 0xF))
        }
    }

    private static func hexadecimal(_ digit: UInt8) -> UInt8 {
        digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10
    }
}

/// How much room the writers need at most.
package enum JSONBound {
    /// `-9223372036854775808`.
    package static let integer = 20
    /// `\u00XX` for one byte.
    package static let escaped = 6
}

extension [UInt8] {
    package mutating func append(_ text: String) { append(contentsOf: text.utf8) }

    /// Writes a string with its quotes.
    package mutating func append(quoted bytes: Span<UInt8>) {
        append(addingCapacity: 2 + bytes.count * JSONBound.escaped) { out in
            out.append(UInt8(ascii: "\""))
            out.writeEscaped(bytes)
            out.append(UInt8(ascii: "\""))
        }
    }

    package mutating func append(quoted range: ByteRange, of packed: [UInt8]) {
        append(quoted: packed.span.extracting(range.range))
    }

    /// Writes a list of strings.
    package mutating func append(list texts: [[UInt8]]) {
        append("[")
        for (index, text) in texts.enumerated() {
            if index > 0 { append(",") }
            append(quoted: text.span)
        }
        append("]")
    }

    /// Writes metadata, in the order given.
    package mutating func append(object entries: [InstanceContent.Entry]) {
        append("{")
        for (index, entry) in entries.enumerated() {
            if index > 0 { append(",") }
            append(quoted: entry.key.span)
            append(":")
            append(quoted: entry.value.span)
        }
        append("}")
    }

    package mutating func append(number: Int64) {
        append(addingCapacity: JSONBound.integer) { out in out.write(number) }
    }
}

extension UInt8 {
    /// 0 if `isPlainInJSON` is true, else 1. Inlined, so that it is compiled into the loops that
    /// ask for each byte, and without a branch, so that they are vectorized.
    @inlinable @inline(__always)
    package var escapeMark: UInt8 {
        var mark: UInt8 = self &- 0x20 < 0x5F ? 0 : 1
        mark |= self == UInt8(ascii: "\"") ? 1 : 0
        mark |= self == UInt8(ascii: "\\") ? 1 : 0
        mark |= self == UInt8(ascii: "<") ? 1 : 0
        mark |= self == UInt8(ascii: ">") ? 1 : 0
        mark |= self == UInt8(ascii: "&") ? 1 : 0
        return mark
    }
}
