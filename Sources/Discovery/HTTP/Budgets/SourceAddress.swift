/// The part of a client's address that counts for a fair share: an IPv4 address, or the first half
/// of an IPv6 address, because one host may use any number of second halves.
@usableFromInline
package struct SourceAddress: Hashable, Sendable, CustomStringConvertible {
    /// An IPv6 network hardly ever has the bits of an IPv4 address.
    package let bits: UInt64
    private let isIPv4: Bool

    /// 0.0.0.0, which no client has.
    package static let unspecified = SourceAddress([0, 0, 0, 0])

    package enum Scope: Sendable { case loopback, privateNetwork, internet }

    /// Private are the ranges of RFC 1918, RFC 6598 and RFC 4193, and link-local addresses.
    package var scope: Scope {
        if isIPv4 ? bits >> 24 == 127 : bits == 0 { return .loopback }
        let isPrivate =
            isIPv4
            ? bits >> 24 == 10 || bits >> 20 == 0xAC1 || bits >> 16 == 0xC0A8
                || bits >> 22 == 0x191 || bits >> 16 == 0xA9FE
            : bits >> 57 == 0x7E || bits >> 54 == 0x3FA
        return isPrivate ? .privateNetwork : .internet
    }

    @usableFromInline package var description: String {
        let parts = stride(from: isIPv4 ? 24 : 48, through: 0, by: isIPv4 ? -8 : -16).map {
            bits >> UInt64($0) & (isIPv4 ? 0xFF : 0xFFFF)
        }
        if isIPv4 { return parts.map(String.init).joined(separator: ".") }
        return parts.map { String($0, radix: 16) }.joined(separator: ":") + "::/64"
    }

    /// `address`: the 4 bytes of an IPv4 address, or the 16 of an IPv6 address.
    init(_ address: ArraySlice<UInt8>) {
        // ::ffff:a.b.c.d is an IPv4 address too.
        isIPv4 =
            address.count == 4 || address.starts(with: [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255])
        bits = (isIPv4 ? address.suffix(4) : address.prefix(8)).reduce(0) { $0 << 8 | UInt64($1) }
    }
}
