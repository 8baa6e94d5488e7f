internal import DiscoveryCore
internal import DiscoveryPlatform

/// The IP address and port in an address of an instance.
struct ProbeTarget: Hashable {
    let host: IPAddress
    let port: UInt16

    /// Nil for a host name, and for an IPv6 address that names a link.
    init?(_ address: [UInt8]) {
        guard let parts = URLParts(address), !parts.host.contains(UInt8(ascii: "%")),
            let host = IPAddress(utf8: parts.host.span)
        else { return nil }
        (self.host, port) = (host, parts.port)
    }
}

/// Whom a node may call. A client chooses the addresses of its instance, so without this rule it
/// could make the node scan a network.
struct ProbePolicy: Sendable {
    let allow: [AddressRange]
    /// The addresses of this machine besides loopback, and the ports that the node listens on.
    let ownAddresses: [IPAddress]
    let ownPorts: [UInt16]
    var allowsUnsafeMethods = false

    /// The `ProbeRule` of crash detection.
    func permission(toProbe address: [UInt8]) -> ProbePermission {
        guard let target = ProbeTarget(address) else { return .never }
        return switch objection(to: target.host, port: target.port, from: nil, sendsBytes: false) {
        case nil: .always
        case .foreign: .ifClientIs(target.host.halves)
        case .unspecified, .ownPort, .local: .never
        }
    }

    /// A `CheckRule`. The addresses of a name are judged when the check runs.
    func objection(to check: Check, source: [UInt8]) -> String? {
        guard let host = address(of: check, source: source) else {
            return objection(toMethodOf: check, at: nil)
        }
        return objection(to: host, of: check, source: source)
    }

    func objection(to host: IPAddress, of check: Check, source: [UInt8]) -> String? {
        let objection = objection(
            to: host, port: check.port, from: Self.address(source), sendsBytes: check.sendsBytes)
        return switch objection {
        case nil: self.objection(toMethodOf: check, at: host)
        case .unspecified: "\(host) is not the address of a host"
        case .ownPort: "port \(check.port) is one of the node's own"
        case .local:
            "checks.allow must have \(host), because it is a loopback or link-local address"
        case .foreign where source.isEmpty:
            "checks.allow must have \(host), because this node does not know where the "
                + "registration came from"
        case .foreign:
            "checks.allow must have \(host), because the registration did not come from there; "
                + "if it came through a proxy, list the proxy in httpServer.trusted_proxies instead"
        }
    }

    /// The caller's own address is not enough here: it may be that of a proxy, or of a machine
    /// with the services of many teams.
    private func objection(toMethodOf check: Check, at host: IPAddress?) -> String? {
        guard check.isUnsafe else { return nil }
        let what = check.hasBody ? "a body" : "the method \(check.method)"
        guard allowsUnsafeMethods else { return "\(what) needs checks.unsafe_methods = true" }
        guard let host, !allow.contains(where: { $0.contains(host) }) else { return nil }
        return "checks.allow must have \(host), because of \(what)"
    }

    /// Nil for a name that has to be resolved. To a client, `localhost` is its own machine.
    func address(of check: Check, source: [UInt8]) -> IPAddress? {
        guard check.host == "localhost" else { return IPAddress(check.host) }
        guard let caller = Self.address(source) else { return nil }
        // A client on this machine may call over IPv4 and listen on ::1, or the other way round.
        guard caller.isLoopback, let alias = check.alias.flatMap(IPAddress.init),
            alias.width != caller.width,
            let loopback = IPAddress(alias.width == 32 ? "127.0.0.1" : "::1"),
            objection(to: loopback, of: check, source: source) == nil
        else { return caller }
        return loopback
    }

    private static func address(_ source: [UInt8]) -> IPAddress? {
        source.isEmpty ? nil : IPAddress(ipv6: source.reduce(0) { $0 << 8 | UInt128($1) })
    }

    private enum Objection { case unspecified, ownPort, local, foreign }

    private func objection(
        to host: IPAddress, port: UInt16, from source: IPAddress?, sendsBytes: Bool
    ) -> Objection? {
        // A connection to 0.0.0.0 or :: goes to this machine.
        if host.bits == 0 { return .unspecified }
        if host.isLoopback || ownAddresses.contains(host), ownPorts.contains(port) {
            return .ownPort
        }
        if allow.contains(where: { $0.contains(host) }) { return nil }
        // Behind a proxy on this machine, every client calls from loopback.
        if sendsBytes, host.isLoopback || host.isLinkLocal { return .local }
        return host == source ? nil : .foreign
    }
}
