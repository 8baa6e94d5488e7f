/// A value of a filter, converted to the type of its field as Go's `strconv` does.
enum Literal: Sendable {
    /// An escape such as `\xff` makes bytes that are no UTF-8.
    case text([UInt8])
    case integer(Int64)
    case boolean(Bool)

    func equals(_ value: FilterValue) -> Bool {
        switch self {
        case .text(let bytes):
            value.text.utf8.count == bytes.count && value.text.utf8.elementsEqual(bytes)
        case .integer(let integer): value.integer == integer
        case .boolean(let boolean): value.boolean == boolean
        }
    }

    static func boolean(from bytes: [UInt8]) -> Bool? {
        switch String(decoding: bytes, as: UTF8.self) {
        case "1", "t", "T", "true", "True", "TRUE": true
        case "0", "f", "F", "false", "False", "FALSE": false
        default: nil
        }
    }

    /// A sign, a prefix (`0x`, `0b`, `0o`, or `0` for octal), and digits with single `_` between.
    static func integer(from bytes: [UInt8]) -> Int64? {
        let sign = bytes.prefix(1).filter { "+-".utf8.contains($0) }
        var digits = bytes.dropFirst(sign.count)
        var radix = digits.first == UInt8(ascii: "0") ? 8 : 10
        let prefix = String(decoding: digits.prefix(2), as: UTF8.self).lowercased()
        if let named = ["0x": 16, "0b": 2, "0o": 8][prefix], digits.count > 2 {
            radix = named
            digits = [UInt8(ascii: "0")] + digits.dropFirst(2)
        }
        let groups = digits.split(separator: UInt8(ascii: "_"), omittingEmptySubsequences: false)
        guard groups.allSatisfy({ !$0.isEmpty && $0.allSatisfy { $0.digit(radix) != nil } }) else {
            return nil
        }
        return Int64(String(decoding: sign + groups.joined(), as: UTF8.self), radix: radix)
    }
}

extension UInt8 {
    var isDigit: Bool { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(self) }
    var isLetter: Bool { (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(self | 0x20) }
    var isWord: Bool { isLetter || isDigit || self == UInt8(ascii: "_") }

    /// The value of the byte as a digit.
    func digit(_ radix: Int) -> UInt32? {
        guard isDigit || isLetter else { return nil }
        let value = isDigit ? self - UInt8(ascii: "0") : (self | 0x20) - UInt8(ascii: "a") + 10
        return value < radix ? UInt32(value) : nil
    }
}
