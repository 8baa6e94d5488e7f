internal import DiscoveryShared

/// The IP address and port in an address of an instance.
struct ProbeTarget: Hashable {
    let host: IPAddress
    let port: UInt16

    /// Reads `scheme://user@host:port/path`, of which only host and port are needed. Nil for a host
    /// name, and for an IPv6 address that names a link. Works on bytes, because every register
    /// comes here.
    init?(_ address: [UInt8]) {
        var (rest, scheme) = (address[...], address[..<0])
        if let colon = rest.firstIndex(of: .colon), rest[colon...].starts(with: "://".utf8) {
            (scheme, rest) = (rest[..<colon], rest[(colon + 3)...])
        }
        rest = rest.prefix {
            $0 != UInt8(ascii: "/") && $0 != UInt8(ascii: "?") && $0 != UInt8(ascii: "#")
        }
        if let at = rest.lastIndex(of: UInt8(ascii: "@")) { rest = rest[(at + 1)...] }
        let literal: ArraySlice<UInt8>
        if rest.first == UInt8(ascii: "["), let end = rest.firstIndex(of: UInt8(ascii: "]")) {
            (literal, rest) = (rest[..<end].dropFirst(), rest[(end + 1)...])
        } else {
            literal = rest.prefix { $0 != .colon }
            rest = rest[literal.endIndex...]
        }
        guard !literal.contains(UInt8(ascii: "%")),
            let port = rest.isEmpty ? Self.defaultPort(of: scheme) : Self.port(rest),
            let host = IPAddress(String(decoding: literal, as: UTF8.self))
        else { return nil }
        (self.host, self.port) = (host, port)
    }

    private static func defaultPort(of scheme: ArraySlice<UInt8>) -> UInt16? {
        let name = scheme.map { $0 | 0x20 }
        return name.elementsEqual("http".utf8) ? 80 : name.elementsEqual("https".utf8) ? 443 : nil
    }

    /// `text`: a colon and digits.
    private static func port(_ text: ArraySlice<UInt8>) -> UInt16? {
        let digits = text.dropFirst()
        guard text.first == .colon, digits.first != UInt8(ascii: "+"),
            let port = UInt16(String(decoding: digits, as: UTF8.self))
        else { return nil }
        return port == 0 ? nil : port
    }
}

extension UInt8 {
    fileprivate static var colon: UInt8 { UInt8(ascii: ":") }
}

/// Whom a node may call. A client chooses the addresses of its instance, so without this rule it
/// could make the node scan a network.
struct ProbePolicy: Sendable {
    let allow: [AddressRange]
    /// The addresses of this machine besides loopback, and the ports that the node listens on.
    let ownAddresses: [IPAddress]
    let ownPorts: [UInt16]

    /// `source`: the address that the instance's client calls from.
    func permits(_ address: [UInt8], from source: IPAddress) -> Bool {
        // A connection to 0.0.0.0 or :: goes to this machine.
        guard let target = ProbeTarget(address), target.host.bits != 0 else { return false }
        let isHere = target.host.isLoopback || ownAddresses.contains(target.host)
        if isHere, ownPorts.contains(target.port) { return false }
        return target.host == source || allow.contains { $0.contains(target.host) }
    }
}
