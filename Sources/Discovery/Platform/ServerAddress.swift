internal import DiscoveryCore

/// A host and a port, as written in a configuration: `10.0.0.1:7171`, `[::1]:7171`, `name:7171`.
package struct ServerAddress: Sendable, Hashable, CustomStringConvertible {
    /// A name or a numeric address, without brackets. `0.0.0.0` and `::` stand for every address.
    package var host: String
    package var port: UInt16
    /// Whether a command calls it over TLS.
    package var isSecure = false
    /// What a command puts before each path, for a node behind a proxy. Ends in no slash.
    package var path = ""

    /// The longest DNS name.
    static let hostBytesMax = 253

    package init(host: String, port: UInt16) {
        self.host = host
        self.port = port
    }

    /// Where a node listens, and where commands call it, unless they are told otherwise.
    package static let defaultNode = ServerAddress(host: "127.0.0.1", port: 7171)

    /// Reads `host:port`. `:7171` means every address, as it does for bilibili nodes. Nil when it
    /// is anything else.
    package init?(_ text: String) {
        guard let colon = text.utf8.lastIndex(of: UInt8(ascii: ":")) else { return nil }
        let digits = text[text.utf8.index(after: colon)...]
        guard !digits.isEmpty, digits.utf8.allSatisfy(Self.isDigit), let port = UInt16(digits)
        else { return nil }
        var host = text[..<colon]
        if host.utf8.first == UInt8(ascii: "[") {
            guard host.utf8.count > 2, host.utf8.last == UInt8(ascii: "]") else { return nil }
            host = host.dropFirst().dropLast()
            guard host.utf8.allSatisfy(Self.isAddressByte), host.utf8.contains(UInt8(ascii: ":"))
            else { return nil }
        } else {
            guard host.utf8.allSatisfy(HostName.isNameByte) else { return nil }
        }
        guard host.utf8.count <= Self.hostBytesMax else { return nil }
        self.host = host.isEmpty ? "0.0.0.0" : String(host)
        self.port = port
    }

    /// Reads `[SCHEME://]host:port[/path]`, with `https` for a call over TLS. With a scheme the
    /// port may be left out.
    package init?(url text: String) {
        let schemes = [("http://", 80), ("https://", 443)]
        let scheme = schemes.first { text.lowercased().hasPrefix($0.0) }
        let rest = text.dropFirst(scheme?.0.count ?? 0)
        let authority = rest.prefix { $0 != "/" }
        var path = rest[authority.endIndex...]
        while path.last == "/" { path.removeLast() }
        guard path.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && !"?#".utf8.contains($0) }),
            let place = ServerAddress(String(authority))
                ?? scheme.flatMap({ ServerAddress("\(authority):\($0.1)") })
        else { return nil }
        self = place
        (isSecure, self.path) = (scheme?.1 == 443, String(path))
    }

    /// Host and port of an instance's address. Nil unless it has a scheme and can be called.
    package init?(address: String) {
        guard let parts = URLParts(Array(address.utf8)), !parts.scheme.isEmpty, !parts.hasUser
        else {
            return nil
        }
        let host = String(decoding: parts.host, as: UTF8.self)
        self.init("\(host.contains(":") ? "[\(host)]" : host):\(parts.port)")
        if isWildcard { return nil }
    }

    /// Whether this is "every address", which can be listened on but not called.
    package var isWildcard: Bool { host == "0.0.0.0" || host == "::" || host == "0:0:0:0:0:0:0:0" }

    /// Whether the host has to be resolved.
    package var isName: Bool { !host.utf8.contains(UInt8(ascii: ":")) && IPAddress(host) == nil }

    /// Whether only this machine reaches the address.
    package var isLoopback: Bool { host == "localhost" || IPAddress(host)?.isLoopback == true }

    /// Whether a call of this address arrives at a listener of this machine, as far as the
    /// addresses tell.
    package func leads(to listener: ServerAddress) -> Bool {
        let numeric = host == "localhost" ? "127.0.0.1" : host
        return port == listener.port
            && (numeric == listener.host || isLoopback && listener.isWildcard)
    }

    /// The form that `init(url:)` reads. Numeric IPv6 addresses get their brackets back.
    package var description: String {
        let name = host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]" : host
        return "\(isSecure ? "https://" : "")\(name):\(port)\(path)"
    }

    private static func isDigit(_ byte: UInt8) -> Bool {
        byte >= UInt8(ascii: "0") && byte <= UInt8(ascii: "9")
    }

    /// Hexadecimal digits, colons, dots and `%zone`: what a numeric IPv6 address is made of.
    private static func isAddressByte(_ byte: UInt8) -> Bool {
        HostName.isNameByte(byte) || byte == UInt8(ascii: ":") || byte == UInt8(ascii: "%")
    }
}
