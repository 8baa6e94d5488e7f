/// Makes a message of the replication protocol look as if a later release had written
/// it: with further fields in every message, further kinds of records, keys and events, and a
/// further bucket.
///
/// The field numbers are those of the manual. No code is shared with the reader that is tested.
package enum LaterRelease {
    private indirect enum Shape {
        /// The fields that are messages, and lists that get an item of an unknown kind.
        case message([UInt64: Shape], unknown: [UInt64: [UInt8]] = [:])
        case digests
    }

    package static func grow(request bytes: [UInt8]) -> [UInt8] {
        let changes = Shape.message([2: plain, 3: record], unknown: [3: unknownRecord])
        let entries = Shape.message([2: plain], unknown: [2: unknownKey])
        return [bytes[0]]
            + grow(bytes[1...], .message([1: changes, 2: plain, 3: entries, 4: plain]))
    }

    package static func grow(response bytes: [UInt8]) -> [UInt8] {
        let shapes: [UInt64: Shape] = [
            1: .message(
                [2: plain, 3: record, 4: plain], unknown: [3: unknownRecord, 4: unknownKey]),
            2: plain, 3: .message([2: .digests]),
            4: .message([2: plain, 3: record], unknown: [2: unknownKey, 3: unknownRecord]),
            5: plain, 6: .message([1: plain], unknown: [1: unknownEvent]),
        ]
        return [bytes[0]] + grow(bytes[1...], .message(shapes))
    }

    package static let furtherDigest: UInt64 = 0x0707_0707_0707_0707

    private static var plain: Shape { .message([:]) }
    private static var record: Shape { .message([5: plain, 6: plain, 7: plain, 8: plain]) }

    /// Later kinds may have keys of another form.
    private static let oddKey = field(1, [0xFF, 0])
    private static let unknownRecord = oddKey + field(40, [8, 1])
    private static let unknownKey = oddKey + varint(2 << 3) + varint(77)
    private static let unknownEvent = varint(1 << 3) + varint(300) + field(2, [0xFF, 0])

    /// One of each wire type.
    private static let unknownFields: [UInt8] = [
        varint(90 << 3), varint(.max), varint(91 << 3 | 1), [1, 2, 3, 4, 5, 6, 7, 8],
        field(70_000, [0xFF, 0xFF]), varint(93 << 3 | 5), [1, 2, 3, 4],
    ].flatMap { $0 }

    private static func grow(_ bytes: ArraySlice<UInt8>, _ shape: Shape) -> [UInt8] {
        guard case .message(let inner, let unknown) = shape else {
            return bytes + [UInt8](repeating: 7, count: 8)
        }
        var grown = unknownFields + unknown.sorted { $0.key < $1.key }.flatMap { field($0, $1) }
        var rest = bytes
        while !rest.isEmpty {
            let start = rest.startIndex
            let tag = takeVarint(&rest)
            let value = tag & 7 == 1 ? 8 : takeVarint(&rest)
            let content = rest.prefix(tag & 7 == 0 ? 0 : Int(value))
            rest = rest.dropFirst(content.count)
            if let shape = inner[tag >> 3] {
                grown += field(tag >> 3, grow(content, shape))
            } else {
                grown += bytes[start..<rest.startIndex]
            }
        }
        return grown + unknownFields
    }

    private static func field(_ number: UInt64, _ content: [UInt8]) -> [UInt8] {
        varint(number << 3 | 2) + varint(UInt64(content.count)) + content
    }

    private static func varint(_ value: UInt64) -> [UInt8] {
        value < 0x80 ? [UInt8(value)] : [UInt8(value & 0x7F) | 0x80] + varint(value >> 7)
    }

    private static func takeVarint(_ bytes: inout ArraySlice<UInt8>) -> UInt64 {
        let byte = bytes.removeFirst()
        return byte < 0x80 ? UInt64(byte) : UInt64(byte & 0x7F) | takeVarint(&bytes) << 7
    }
}
