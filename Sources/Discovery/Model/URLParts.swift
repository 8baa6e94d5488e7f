/// The parts of `scheme://user@host:port/path`, of which only the host has to be there. Works on
/// bytes, because every register comes here.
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
        fileprivate private(set) var schemeEnd = 0
        fileprivate private(set) var hasUser = false
        package let host: Range<Int>
        /// With its colon.
        fileprivate let port: Range<Int>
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
    }

    /// Nil unless there is a port, or a scheme that implies one.
    package init?(_ address: [UInt8]) {
        let layout = Layout(address.span)
        let (name, rest) = (address[..<layout.schemeEnd], layout.port)
        guard
            let port = rest.isEmpty
                ? Self.defaultPort(of: name) : Self.port(address.span.extracting(rest))
        else { return nil }
        (scheme, hasUser, host) = (name, layout.hasUser, address[layout.host])
        (self.port, path) = (port, address[layout.path])
    }

    private static func defaultPort(of scheme: ArraySlice<UInt8>) -> UInt16? {
        let name = scheme.lazy.map { $0 | 0x20 }
        return name.elementsEqual("http".utf8) ? 80 : name.elementsEqual("https".utf8) ? 443 : nil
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
