import DiscoveryCore

/// A cursor as clients see it: two hexadecimal numbers, which they need not know.
extension Cursor {
    var text: String { "\(String(list, radix: 16))-\(String(change, radix: 16))" }

    /// `none` for any other text, so that the client gets the whole list.
    init(_ text: Span<UInt8>) {
        var numbers: InlineArray<2, UInt64> = [0, 0]
        var (part, digits) = (0, 0)
        self = .none
        for index in text.indices {
            switch text[index] {
            case UInt8(ascii: "-") where part == 0: (part, digits) = (1, 0)
            case let byte
            where digits < 16 && ((0x30...0x39).contains(byte) || (0x61...0x66).contains(byte)):
                numbers[part] = numbers[part] << 4 | UInt64(byte < 0x61 ? byte - 0x30 : byte - 0x57)
                digits += 1
            default: return
            }
        }
        self.init(list: numbers[0], change: numbers[1])
    }
}
