/// The rules for env, appid, zone and hostname, wherever they come from.
package enum KeyField {
    /// A key has one byte for the length of each field. Host names have at most 253 characters.
    package static let bytesMax = 255
    package static let unpaddedRule = "a name without white space before or behind it"

    /// Nodes take such a name, but typed by a person it is a slip that nothing will match.
    package static func isPadded(_ name: String) -> Bool {
        name.first?.isWhitespace == true || name.last?.isWhitespace == true
    }

    package static func isSound(_ field: Span<UInt8>) -> Bool {
        if field.isEmpty { return false }
        // Without a branch per byte, so that the loop is vectorized.
        var seen: UInt8 = 0
        var marks: UInt8 = 0
        for index in 0..<field.count {
            seen |= field[index]
            marks |= field[index] < 0x20 ? 1 : 0
            marks |= field[index] == 0x7F ? 1 : 0
        }
        if marks != 0 { return false }
        return seen < 0x80 || field.firstInvalidUTF8 == nil
    }
}
