/// Where the register of an instance came from: the 16 bytes of an IPv6 address. A loopback or
/// link-local address means something only at the node that took the register, so host:port of that
/// node follows it.
extension Channel {
    func source(at node: [UInt8]) -> [UInt8] {
        let (high, low) = source
        let isLocal =
            high == 0
            ? low == 1 || low >> 24 == 0xFF_FF7F || low >> 16 == 0xFFFF_A9FE : high >> 54 == 0x3FA
        let address = [high, low].flatMap { half in
            (0..<8).map { UInt8(truncatingIfNeeded: half >> (56 - 8 * $0)) }
        }
        return isLocal ? address + node : address
    }
}

extension Node {
    /// The address in a source; empty if there is none, or if it means another machine here.
    func address(in source: [UInt8]) -> [UInt8] {
        source.count > 16 && !source[16...].elementsEqual(selfOrigin)
            ? [] : Array(source.prefix(16))
    }

    /// Tells the hosts of checks apart. `localhost` is another one for each source.
    func hostHash(of check: Check, in entry: CheckedInstance) -> UInt64 {
        let key = registry.instance(at: entry.slot).key
        let bytes =
            if check.kind == .ttl {
                Array(key.packed[key.hostname.range])
            } else {
                check.host == "localhost" ? entry.source : Array(check.host.utf8)
            }
        return registry.hash.wide(bytes.span)
    }
}
