/// The proxies whose `X-Forwarded-For` is believed.
package final class TrustedProxies: Sendable {
    /// A class, so that requests without a proxy stay cheap to make.
    final class Client {
        let address: SocketAddress

        init(_ address: SocketAddress) { self.address = address }
    }

    /// Takes the two halves of an IPv6 address, to which one of IPv4 is mapped.
    package typealias Rule = @Sendable (_ high: UInt64, _ low: UInt64) -> Bool

    /// Longer chains are not followed further.
    private static let hopsMax = 16
    private static let unknown = SocketAddress.literal("0.0.0.0", port: 0)

    private let rule: Rule

    package init(_ rule: @escaping Rule) { self.rule = rule }

    func contains(_ address: SocketAddress) -> Bool { rule(address.bits.high, address.bits.low) }

    func client(of request: ParsedRequest) -> Client? {
        var chain: [UInt8] = []
        // Some proxies add a line of their own.
        request.forEachHeader { name, value in
            guard name.hasAnyCase("X-Forwarded-For", at: name.indices) else { return }
            chain.append(value)
            chain.append(UInt8(ascii: ","))
        }
        return client(in: chain)
    }

    /// The last address in the chain that is no trusted proxy: a client can write only those before
    /// it. Nil if the proxy itself is the client.
    func client(in chain: [UInt8]) -> Client? {
        let hops = chain.split { $0 == UInt8(ascii: ",") || $0 == 0x20 || $0 == 0x09 }
        var last: SocketAddress?
        for hop in hops.suffix(Self.hopsMax).reversed() {
            // A client that cannot be named must not get the rights of the proxy.
            guard let address = Self.address(hop) else { return Self.unknown.map(Client.init) }
            // Loopback is the machine of the proxy that has written it.
            if Self.isLoopback(address) { break }
            last = address
            if !contains(address) { break }
        }
        return last.map(Client.init)
    }

    /// Reads `10.0.0.1` or `::1`, also with a port: `10.0.0.1:80`, `[::1]:80`.
    private static func address(_ hop: ArraySlice<UInt8>) -> SocketAddress? {
        var host = hop.prefix(64)
        if host.first == UInt8(ascii: "[") {
            host = host.dropFirst().prefix { $0 != UInt8(ascii: "]") }
        } else if host.count(where: { $0 == UInt8(ascii: ":") }) == 1 {
            host = host.prefix { $0 != UInt8(ascii: ":") }
        }
        let text = String(decoding: host.prefix { $0 != UInt8(ascii: "%") }, as: UTF8.self)
        return SocketAddress.literal(text, port: 0)
    }

    private static func isLoopback(_ address: SocketAddress) -> Bool {
        let (high, low) = address.bits
        return high == 0 && (low == 1 || low >> 24 == 0xFF_FF7F)
    }
}
