import DiscoveryCore

/// Reads the bytes of an exchange from front to back. The reader holds only a position, and the
/// caller lends the bytes to each call.
///
/// Reading ends, whatever the bytes are: each step consumes bytes or throws, and no list gets more
/// room than the rest of the bytes could fill.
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

    mutating func flag(_ bytes: Span<UInt8>) throws(Rejection) -> Bool {
        let byte = try number(UInt8.self, bytes)
        guard byte <= 1 else {
            throw Rejection("a flag of the replication message must be 0 or 1, got \(byte)")
        }
        return byte == 1
    }

    /// Reads a duration. A negative one counts as 0, because it would make a lease longer.
    mutating func duration(_ bytes: Span<UInt8>) throws(Rejection) -> TimeSpan {
        TimeSpan(nanoseconds: max(0, try number(Int64.self, bytes)))
    }

    /// Reads how many `things` follow. Each of them has at least `bytesMin` bytes.
    mutating func count(
        of things: StaticString, bytesMin: Int, _ bytes: Span<UInt8>
    ) throws(Rejection) -> Int {
        let count = Int(try number(UInt32.self, bytes))
        let rest = bytes.count - position
        guard count <= rest / bytesMin else {
            throw Rejection(
                "the replication message announces \(count) \(things), but has only "
                    + "\(rest) bytes left")
        }
        return count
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
                    "a name in the replication message is empty, not UTF-8 or not printable")
            }
        }
        return start..<position
    }

    func end(_ bytes: Span<UInt8>) throws(Rejection) {
        guard position == bytes.count else {
            throw Rejection("the replication message has \(bytes.count - position) bytes too many")
        }
    }

    @inline(__always)
    private func need(_ count: Int, _ bytes: Span<UInt8>) throws(Rejection) {
        guard bytes.count &- position >= count else {
            throw Rejection("the replication message ends too early, after \(bytes.count) bytes")
        }
    }
}
