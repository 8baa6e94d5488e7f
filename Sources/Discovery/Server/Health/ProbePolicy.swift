internal import DiscoveryShared

/// The IP address and port in an address of an instance.
struct ProbeTarget: Hashable {
    let host: IPAddress
    let port: UInt16

    private static let defaultPorts = ["http": 80, "https": 443]

    /// Reads `scheme://user@host:port/path`, of which only host and port are needed. Nil for a host
    /// name, and for an IPv6 address that names a link.
    init?(_ address: [UInt8]) {
        var rest = address[...]
        var defaultPort: Int?
        if let separator = rest.firstRange(of: "://".utf8) {
            let scheme = String(decoding: rest[..<separator.lowerBound], as: UTF8.self)
            (defaultPort, rest) = (
                Self.defaultPorts[scheme.lowercased()], rest[separator.upperBound...]
            )
        }
        rest = rest.prefix { !"/?#".utf8.contains($0) }
        if let at = rest.lastIndex(of: UInt8(ascii: "@")) { rest = rest[(at + 1)...] }
        let authority = String(decoding: rest, as: UTF8.self)
        guard !rest.contains(UInt8(ascii: "%")),
            let endpoint = Endpoint(authority)
                ?? defaultPort.flatMap({ Endpoint("\(authority):\($0)") }),
            let host = IPAddress(endpoint.host), endpoint.port != 0
        else { return nil }
        (self.host, port) = (host, endpoint.port)
    }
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
