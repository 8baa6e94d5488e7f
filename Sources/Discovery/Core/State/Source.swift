/// Where the registration of an instance came from.
///
/// In a record it is the 16 bytes of an IPv6 address. A loopback or link-local address means
/// something only at the node that took the registration, so host:port of that node follows it.
struct Source: Equatable {
    let bytes: [UInt8]

    init(bytes: [UInt8]) { self.bytes = bytes }

    /// `node`: host:port of this node.
    init(_ channel: Channel?, at node: [UInt8]) {
        self = channel.map { Source($0.source, at: node) } ?? .unknown
    }

    init(_ source: Channel.Address, at node: [UInt8]) {
        let (high, low) = source
        let isLinkLocal = high == 0 ? low >> 16 == 0xFFFF_A9FE : high >> 54 == 0x3FA
        let address = [high, low].flatMap { half in
            (0..<8).map { UInt8(truncatingIfNeeded: half >> (56 - 8 * $0)) }
        }
        bytes = isLinkLocal || Self.isLoopback(source) ? address + node : address
    }

    static let unknown = Source(bytes: [])

    static func isLoopback(_ address: Channel.Address) -> Bool {
        address.high == 0 && (address.low == 1 || address.low >> 24 == 0xFF_FF7F)
    }

    /// The address in the first 16 of these bytes; 0 if there are none.
    static func halves(of bytes: [UInt8]) -> Channel.Address {
        func half(_ part: ArraySlice<UInt8>) -> UInt64 { part.reduce(0) { $0 << 8 | UInt64($1) } }
        return (half(bytes.prefix(8)), half(bytes.prefix(16).dropFirst(8)))
    }

    var isKnown: Bool { !bytes.isEmpty }

    /// host:port of the only node at which the address means something; nil if it does at all.
    var localNode: ArraySlice<UInt8>? { bytes.count > 16 ? bytes[16...] : nil }

    func isOfOtherNode(than node: [UInt8]) -> Bool { localNode?.elementsEqual(node) == false }

    /// The same, unless both nodes have one host in their addresses.
    func isOfOtherMachine(than node: [UInt8]) -> Bool {
        guard let localNode, isOfOtherNode(than: node) else { return false }
        return URLParts(Array(localNode))?.host != URLParts(node)?.host
    }

    /// Whether the host is the literal of this address. A client on loopback counts as its node's
    /// address.
    func isAt(_ host: ArraySlice<UInt8>) -> Bool {
        guard isKnown else { return false }
        let (high, low) = Self.halves(of: bytes)
        if Self.isLoopback((high, low)), localNode.flatMap({ URLParts(Array($0)) })?.host == host {
            return true
        }
        if high == 0, low >> 32 == 0xFFFF {
            return host.elementsEqual(bytes[12..<16].map(String.init).joined(separator: ".").utf8)
        }
        // The groups before and behind "::", which stands for zeros.
        let groups = host.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
        let (head, tail) = (
            groups.prefix { !$0.isEmpty }, groups.drop { !$0.isEmpty }.drop(while: \.isEmpty)
        )
        let zeros = repeatElement(
            [UInt8(ascii: "0")][...], count: max(0, 8 - head.count - tail.count))
        let written = (head + zeros + tail).map {
            UInt16(String(decoding: $0, as: UTF8.self), radix: 16)
        }
        return groups.count > 2
            && written == (0..<8).map { UInt16(bytes[2 * $0]) << 8 | UInt16(bytes[2 * $0 + 1]) }
    }

    /// Empty if there is none, or if it means another machine at `node`.
    func address(at node: [UInt8]) -> [UInt8] {
        isOfOtherNode(than: node) ? [] : Array(bytes.prefix(16))
    }

    /// Tells machines apart. A loopback host is another one for each source.
    func machine(_ host: [UInt8], _ hash: ByteHash) -> UInt64 {
        let name = Check.isLoopback(String(decoding: host, as: UTF8.self)) ? host + bytes : host
        return hash.wide(name.span)
    }
}

/// A port of an instance with a lease that has accepted a connection from a node.
package struct OpenPort: Equatable, Sendable {
    /// The position among the instance's addresses.
    package var address: UInt8
    /// The `Source` of the client, by which each node decides whether it may call the port.
    package var source: [UInt8]

    package init(address: UInt8, source: [UInt8]) {
        (self.address, self.source) = (address, source)
    }
}

extension Check {
    /// The check of an instance whose heartbeats are overdue: every 10 s with the usual lease.
    static func ofOverdue(_ port: OpenPort, among addresses: [[UInt8]], lease: TimeSpan) -> Check? {
        var check = implicit(for: Array(addresses.dropFirst(Int(port.address)).prefix(1)), .lease)
        check?.interval = min(max(lease / 9, TimeSpan.second), 10 * TimeSpan.second)
        check?.timeout = TimeSpan.second
        return check
    }
}
