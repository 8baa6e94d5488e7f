/// Percent-encoding: `%` and two hexadecimal digits stand for a byte.
package enum Percent {
    /// The bytes that stay must be UTF-8.
    package static func encoded(_ text: some Collection<UInt8>, where escapes: (UInt8) -> Bool)
        -> String
    {
        // With a capacity of 0, `append` writes to the storage that all empty arrays share.
        if text.isEmpty { return "" }
        var bytes: [UInt8] = []
        bytes.append(addingCapacity: 3 * text.count) { out in
            for byte in text {
                if escapes(byte) { write(byte, to: &out) } else { out.append(byte) }
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    package static func write(_ byte: UInt8, to out: inout OutputSpan<UInt8>) {
        out.append(UInt8(ascii: "%"))
        out.append(hexadecimal(byte >> 4))
        out.append(hexadecimal(byte & 0xF))
    }

    private static func hexadecimal(_ digit: UInt8) -> UInt8 {
        digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "A") + digit - 10
    }
}
