/// Reads one message in the wire format of Protocol Buffers. The reader holds only positions, and
/// the caller lends the bytes to each call.
///
/// Each step consumes bytes or throws, and unknown fields are skipped without a look inside. So
/// time and depth are bounded, whatever the bytes are.
package struct ProtobufReader {
    private var position: Int
    private let end: Int

    package init(_ range: Range<Int>) { (position, end) = (range.lowerBound, range.upperBound) }

    var isAtEnd: Bool { position == end }

    /// The next field that `Field` knows; nil at the end of the message.
    @inline(__always)
    package mutating func next<Field: ProtobufField>(
        _ fields: Field.Type, _ bytes: Span<UInt8>
    ) throws(Rejection) -> (Field, ProtobufValue)? {
        while !isAtEnd {
            let tag = try varint(bytes)
            let value = try value(of: tag, bytes)
            if let field = UInt8(exactly: tag >> 3).flatMap(Field.init) { return (field, value) }
        }
        return nil
    }

    mutating func varint(_ bytes: Span<UInt8>) throws(Rejection) -> UInt64 {
        var value: UInt64 = 0
        for shift in stride(from: 0 as UInt64, to: 64, by: 7) {
            let byte = bytes[try skip(1).lowerBound]
            value |= UInt64(byte & 0x7F) &<< shift
            if byte < 0x80 { return value }
        }
        throw Rejection("a number in the message has more than ten bytes")
    }

    mutating func fixed64(_ bytes: Span<UInt8>) throws(Rejection) -> UInt64 {
        let start = try skip(8).lowerBound
        var value: UInt64 = 0
        for byte in 0..<8 { value |= UInt64(bytes[start &+ byte]) &<< (8 &* byte) }
        return value
    }

    private mutating func value(
        of tag: UInt64, _ bytes: Span<UInt8>
    ) throws(Rejection) -> ProtobufValue {
        guard let type = WireType(rawValue: tag & 7), tag >> 3 > 0 else {
            throw Rejection("a field of the message has the invalid tag \(tag)")
        }
        return switch type {
        case .varint: ProtobufValue(tag: tag, number: try varint(bytes))
        case .fixed64: ProtobufValue(tag: tag, number: try fixed64(bytes))
        case .bytes: ProtobufValue(tag: tag, content: try skip(varint(bytes)))
        case .fixed32: ProtobufValue(tag: tag, content: try skip(4))
        }
    }

    @inline(__always)
    private mutating func skip(_ count: UInt64) throws(Rejection) -> Range<Int> {
        guard count <= UInt64(end &- position) else {
            throw Rejection("the message ends too early, after \(end) bytes")
        }
        defer { position &+= Int(count) }
        return position..<position &+ Int(count)
    }
}

/// The value of one field. Each accessor throws if the field has another wire type.
package struct ProtobufValue {
    fileprivate let tag: UInt64
    fileprivate var number: UInt64 = 0
    fileprivate var content = 0..<0

    package func varint<Number: FixedWidthInteger>(_ type: Number.Type) throws(Rejection) -> Number
    {
        try expect(.varint)
        guard let value = Number(exactly: number) else {
            throw Rejection("field \(tag >> 3) of a message is too large: \(number)")
        }
        return value
    }

    func flag() throws(Rejection) -> Bool { try varint(UInt64.self) != 0 }

    func fixed64<Number: FixedWidthInteger>(_ type: Number.Type) throws(Rejection) -> Number {
        try expect(.fixed64)
        return Number(truncatingIfNeeded: number)
    }

    package func range() throws(Rejection) -> Range<Int> {
        try expect(.bytes)
        return content
    }

    /// A reader of the message or the packed list in the field.
    func reader() throws(Rejection) -> ProtobufReader { ProtobufReader(try range()) }

    func packedVarints<Number: FixedWidthInteger>(
        _ type: Number.Type, _ bytes: Span<UInt8>
    ) throws(Rejection) -> [Number] {
        var (list, numbers) = (try reader(), [Number]())
        while !list.isAtEnd {
            let item = ProtobufValue(tag: tag & ~7, number: try list.varint(bytes))
            numbers.append(try item.varint(type))
        }
        return numbers
    }

    @inline(__always)
    private func expect(_ type: WireType) throws(Rejection) {
        guard tag & 7 == type.rawValue else {
            throw Rejection("field \(tag >> 3) of a message has the wrong wire type \(tag & 7)")
        }
    }
}
