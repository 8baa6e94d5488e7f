/// The fields of one message, by their numbers on the wire.
@usableFromInline
package protocol ProtobufField: RawRepresentable<UInt8> {}

/// Tells a reader how long a field is, so that it can skip one that it does not know.
@usableFromInline
enum WireType: UInt64 {
    case varint = 0
    case fixed64 = 1
    case bytes = 2
    case fixed32 = 5
}

/// Writes the wire format of Protocol Buffers. Other modules specialize only what is inlinable.
extension [UInt8] {
    @inlinable
    package mutating func append(_ field: some ProtobufField, varint value: UInt64) {
        appendTag(field, .varint)
        append(varint: value)
    }

    mutating func append(_ field: some ProtobufField, flag: Bool) {
        append(field, varint: flag ? 1 : 0)
    }

    mutating func append(_ field: some ProtobufField, fixed64 value: some FixedWidthInteger) {
        appendTag(field, .fixed64)
        append(fixed64: UInt64(truncatingIfNeeded: value))
    }

    /// Empty bytes are left out: a reader takes a missing field for empty.
    @inlinable
    package mutating func append(_ field: some ProtobufField, bytes: some Collection<UInt8>) {
        if bytes.isEmpty { return }
        appendTag(field, .bytes)
        append(varint: UInt64(bytes.count))
        append(contentsOf: bytes)
    }

    /// Appends a message or a packed list, whose content `write` appends.
    @inlinable @inline(__always)
    package mutating func append(_ field: some ProtobufField, _ write: (inout [UInt8]) -> Void) {
        appendTag(field, .bytes)
        // Most lengths take one byte. For a longer one the content is moved.
        let place = count
        append(0)
        write(&self)
        let length = count - place - 1
        if length < 0x80 {
            self[place] = UInt8(length)
        } else {
            var prefix: [UInt8] = []
            prefix.append(varint: UInt64(length))
            replaceSubrange(place...place, with: prefix)
        }
    }

    @usableFromInline
    mutating func append(varint value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        append(UInt8(truncatingIfNeeded: rest))
    }

    mutating func append(fixed64 value: UInt64) {
        append(addingCapacity: 8) { out in
            for byte in 0..<8 { out.append(UInt8(truncatingIfNeeded: value &>> (8 &* byte))) }
        }
    }

    @inlinable
    mutating func appendTag(_ field: some ProtobufField, _ type: WireType) {
        append(varint: UInt64(field.rawValue) << 3 | type.rawValue)
    }
}
