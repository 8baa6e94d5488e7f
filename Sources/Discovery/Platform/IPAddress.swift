internal import Glibc

/// An IPv4 or IPv6 address. `::ffff:10.0.0.1` is read as the IPv4 address `10.0.0.1`, because a
/// socket for both families names its IPv4 clients like that.
package struct IPAddress: Sendable, Hashable, CustomStringConvertible {
    /// The address in the lowest `width` bits. Its first byte is the highest.
    package let bits: UInt128
    /// 32 or 128.
    package let width: Int

    /// Reads a literal. An IPv6 address may name a link behind a `%`, which is ignored.
    package init?(_ text: String) { self.init(utf8: text.utf8.span) }

    package init?(utf8 text: Span<UInt8>) {
        // The longest literal has 45 bytes.
        var literal = InlineArray<48, CChar>(repeating: 0)
        for index in text.indices {
            if text[index] == UInt8(ascii: "%") { break }
            // `inet_pton` takes a C string and would stop at a zero byte.
            if text[index] == 0 || index == literal.count - 1 { return nil }
            literal[index] = CChar(truncatingIfNeeded: text[index])
        }
        var (four, six) = (in_addr(), in6_addr())
        let family = unsafe literal.span.withUnsafeBufferPointer { literal in
            guard let start = literal.baseAddress else { return AF_UNSPEC }
            if unsafe inet_pton(AF_INET, start, &four) == 1 { return AF_INET }
            return unsafe inet_pton(AF_INET6, start, &six) == 1 ? AF_INET6 : AF_UNSPEC
        }
        if family == AF_INET {
            self.init(ipv6: 0xFFFF << 32 | UInt128(UInt32(bigEndian: four.s_addr)))
            return
        }
        guard family == AF_INET6 else { return nil }
        let all = unsafe withUnsafeBytes(of: &six) { bytes in
            unsafe bytes.reduce(UInt128.zero) { $0 << 8 | UInt128($1) }
        }
        self.init(ipv6: all)
    }

    /// A mapped address becomes the IPv4 address.
    package init(ipv6 all: UInt128) {
        (bits, width) = all >> 32 == 0xFFFF ? (all & 0xFFFF_FFFF, 32) : (all, 128)
    }

    /// The address as an IPv6 address, to which an IPv4 address is mapped.
    package var halves: (high: UInt64, low: UInt64) {
        let low = UInt64(truncatingIfNeeded: bits)
        return width == 32 ? (0, 0xFFFF << 32 | low) : (UInt64(bits >> 64), low)
    }

    /// Whether the address belongs to this machine alone.
    package var isLoopback: Bool { width == 32 ? bits >> 24 == 127 : bits == 1 }

    /// Whether the address is valid only on one link, as those of cloud metadata services are.
    package var isLinkLocal: Bool { width == 32 ? bits >> 16 == 0xA9FE : bits >> 118 == 0x3FA }

    /// The shortest literal.
    package var description: String {
        var bytes = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
        let size = socklen_t(bytes.count)
        if width == 32 {
            var four = in_addr(s_addr: UInt32(truncatingIfNeeded: bits).bigEndian)
            _ = unsafe inet_ntop(AF_INET, &four, &bytes, size)
        } else {
            var six = bits.bigEndian
            _ = unsafe inet_ntop(AF_INET6, &six, &bytes, size)
        }
        let text = bytes.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }
        return String(decoding: text, as: UTF8.self)
    }
}
