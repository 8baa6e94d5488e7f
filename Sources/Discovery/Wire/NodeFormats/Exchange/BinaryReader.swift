import DiscoveryCore

/// Reads packed keys, and the fixed fields of store format 1, from front to back. The reader holds
/// only a position, and the caller lends the bytes to each call.
struct BinaryReader {
    private(set) var position = 0

    @inline(__always)
    mutating func number<Number: FixedWidthInteger>(
        _ type: Number.Type, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Number {
        let size = Number.bitWidth / 8
        try need(size, bytes)
        var value: Number = 0
        for offset in 0..<size {
            value = value << 8 | Number(truncatingIfNeeded: bytes[position &+ offset])
        }
        position &+= size
        return value
    }

    /// Reads a duration. A negative one counts as 0, because it would make a lease longer.
    mutating func duration(_ bytes: Span<UInt8>) throws(Rejection) -> TimeSpan {
        TimeSpan(nanoseconds: max(0, try number(Int64.self, bytes)))
    }

    /// Skips that many bytes and returns their range.
    mutating func skip(_ count: Int, _ bytes: Span<UInt8>) throws(Rejection) -> Range<Int> {
        try need(count, bytes)
        defer { position += count }
        return position..<position + count
    }

    /// Skips a byte if it is zero. Returns whether it was.
    mutating func skipsZero(_ bytes: Span<UInt8>) -> Bool {
        guard position < bytes.count, bytes[position] == 0 else { return false }
        position += 1
        return true
    }

    /// Skips a packed key with that many fields and returns its range. The rules are the same as
    /// for requests: no field is empty or has control characters, and all are UTF-8.
    mutating func key(_ fields: Int, _ bytes: Span<UInt8>) throws(Rejection) -> Range<Int> {
        let start = position
        for _ in 0..<fields {
            let length = Int(try number(UInt8.self, bytes))
            let field = try skip(length, bytes)
            guard KeyField.isSound(bytes.extracting(field)) else {
                throw Rejection(
                    "a name in a key is empty, not UTF-8 or not printable")
            }
        }
        return start..<position
    }

    func end(_ bytes: Span<UInt8>) throws(Rejection) {
        guard position == bytes.count else {
            throw Rejection("the key or record has \(bytes.count - position) bytes too many")
        }
    }

    @inline(__always)
    private func need(_ count: Int, _ bytes: Span<UInt8>) throws(Rejection) {
        guard bytes.count &- position >= count else {
            throw Rejection("the key or record ends too early, after \(bytes.count) bytes")
        }
    }
}
