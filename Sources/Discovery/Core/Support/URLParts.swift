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

    /// Nil unless there is a port, or a scheme that implies one.
    package init?(_ address: [UInt8]) {
        let colon = UInt8(ascii: ":")
        var (rest, scheme) = (address.prefix { $0 != UInt8(ascii: "#") }, address[..<0])
        if let end = rest.firstIndex(of: colon), rest[end...].starts(with: "://".utf8) {
            (scheme, rest) = (rest[..<end], rest[(end + 3)...])
        }
        var authority = rest.prefix { $0 != UInt8(ascii: "/") && $0 != UInt8(ascii: "?") }
        (self.scheme, path) = (scheme, rest[authority.endIndex...])
        let at = authority.lastIndex(of: UInt8(ascii: "@"))
        hasUser = at != nil
        if let at { authority = authority[(at + 1)...] }
        if authority.first == UInt8(ascii: "["),
            let end = authority.firstIndex(of: UInt8(ascii: "]"))
        {
            (host, rest) = (authority[..<end].dropFirst(), authority[(end + 1)...])
        } else {
            host = authority.prefix { $0 != colon }
            rest = authority[host.endIndex...]
        }
        guard let port = rest.isEmpty ? Self.defaultPort(of: scheme) : Self.port(rest) else {
            return nil
        }
        self.port = port
    }

    private static func defaultPort(of scheme: ArraySlice<UInt8>) -> UInt16? {
        let name = scheme.map { $0 | 0x20 }
        return name.elementsEqual("http".utf8) ? 80 : name.elementsEqual("https".utf8) ? 443 : nil
    }

    /// `text`: a colon and digits.
    private static func port(_ text: ArraySlice<UInt8>) -> UInt16? {
        let digits = text.dropFirst()
        guard text.first == UInt8(ascii: ":"), digits.first != UInt8(ascii: "+"),
            let port = UInt16(String(decoding: digits, as: UTF8.self))
        else { return nil }
        return port == 0 ? nil : port
    }
}
