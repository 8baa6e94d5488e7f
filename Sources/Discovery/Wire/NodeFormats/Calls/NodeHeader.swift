package import DiscoveryCore

/// The header by which nodes of this project recognise each other, in requests and in answers:
/// `Discovery-Node: 1 00c0ffee00c0ffee`, a digit and the `NodeID`.
package enum NodeHeader {
    package static let name = "Discovery-Node"
    private static let prefix = "1 "
    private static let digits = 16

    package static func value(_ node: NodeID) -> String {
        let text = String(node.rawValue, radix: 16)
        return prefix + String(repeating: "0", count: digits - text.utf8.count) + text
    }

    /// Nil if there is no header, or if its value is malformed.
    package static func read(_ value: Span<UInt8>?) -> NodeID? {
        guard let value, value.count == prefix.utf8.count + digits,
            (UInt8(ascii: "1")...UInt8(ascii: "9")).contains(value[0]),
            value[1] == UInt8(ascii: " ")
        else { return nil }
        var number: UInt64 = 0
        for index in prefix.utf8.count..<value.count {
            guard let digit = Percent.digit(value[index]) else { return nil }
            number = number << 4 | UInt64(digit)
        }
        return NodeID(number)
    }
}
