/// The parts of `scheme://user@host:port/path`, of which only the host has to be there. Works on
/// bytes, because every registration comes here.
package struct URLParts {
    package let scheme: ArraySlice<UInt8>
    package let hasUser: Bool
    /// Without the brackets of an IPv6 address.
    package let host: ArraySlice<UInt8>
    package let port: UInt16
    /// With the query, without the fragment.
    package let path: ArraySlice<UInt8>

    /// Where the parts lie.
    package struct Layout {
        private(set) var schemeEnd = 0
        fileprivate private(set) var hasUser = false
        package let host: Range<Int>
        /// With its colon.
        private let port: Range<Int>
        fileprivate let path: Range<Int>

        @inline(__always)
        package init(_ text: Span<UInt8>) {
            let end = text.first("#", in: 0..<text.count)
            var start = 0
            let colon = text.first(":", in: 0..<end)
            if colon + 2 < end, text[colon + 1] == UInt8(ascii: "/"),
                text[colon + 2] == text[colon + 1]
            {
                (schemeEnd, start) = (colon, colon + 3)
            }
            let pathStart = text.first("?", in: start..<text.first("/", in: start..<end))
            while case let at = text.first("@", in: start..<pathStart), at < pathStart {
                (hasUser, start) = (true, at + 1)
            }
            let isBracketed = start < pathStart && text[start] == UInt8(ascii: "[")
            let bracket = isBracketed ? text.first("]", in: start..<pathStart) : pathStart
            host =
                bracket < pathStart
                ? start + 1..<bracket : start..<text.first(":", in: start..<pathStart)
            port = (bracket < pathStart ? bracket + 1 : host.upperBound)..<pathStart
            path = pathStart..<end
        }

        /// Nil unless the text has a port, or a scheme that implies one.
        func port(in text: Span<UInt8>) -> UInt16? {
            port.isEmpty
                ? URLParts.defaultPort(of: text.extracting(..<schemeEnd))
                : URLParts.port(text.extracting(port))
        }
    }

    /// Nil unless there is a port, or a scheme that implies one.
    package init?(_ address: [UInt8]) {
        let layout = Layout(address.span)
        guard let port = layout.port(in: address.span) else { return nil }
        (scheme, hasUser) = (address[..<layout.schemeEnd], layout.hasUser)
        (host, self.port, path) = (address[layout.host], port, address[layout.path])
    }

    private static func defaultPort(of scheme: Span<UInt8>) -> UInt16? {
        guard (4...5).contains(scheme.count),
            zip(scheme.indices, "https".utf8).allSatisfy({ scheme[$0] | 0x20 == $1 })
        else { return nil }
        return scheme.count == 4 ? 80 : 443
    }

    /// `text`: a colon and digits.
    private static func port(_ text: Span<UInt8>) -> UInt16? {
        guard text[0] == UInt8(ascii: ":") else { return nil }
        var port = 0
        for index in 1..<text.count {
            let digit = text[index] &- UInt8(ascii: "0")
            port = port * 10 + Int(digit)
            if digit > 9 || port > UInt16.max { return nil }
        }
        return port == 0 ? nil : UInt16(port)
    }
}

extension Span<UInt8> {
    /// Where the character is first; the end of the range if it is not there.
    @inline(__always)
    fileprivate func first(_ character: Unicode.Scalar, in range: Range<Int>) -> Int {
        for index in range where self[index] == UInt8(ascii: character) { return index }
        return range.upperBound
    }
}
