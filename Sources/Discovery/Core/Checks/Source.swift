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
    /// Whether the address in the source means something only at another node.
    func isOfAnotherNode(_ source: [UInt8]) -> Bool {
        source.count > 16 && !source[16...].elementsEqual(selfOrigin)
    }

    /// The same, unless that node has this one's host in its address.
    func isOfAnotherMachine(_ source: [UInt8]) -> Bool {
        isOfAnotherNode(source)
            && URLParts(Array(source[16...]))?.host != URLParts(selfOrigin)?.host
    }

    /// The address in a source; empty if there is none, or if it means another machine here.
    func address(in source: [UInt8]) -> [UInt8] {
        isOfAnotherNode(source) ? [] : Array(source.prefix(16))
    }

    /// Tells machines apart. A loopback address is another one for each source.
    func machineHash(_ host: [UInt8], source: [UInt8]) -> UInt64 {
        let bytes = Check.isLoopback(String(decoding: host, as: UTF8.self)) ? host + source : host
        return registry.hash.wide(bytes.span)
    }

    /// The machine that the first probe calls, or else that of the instance's first address.
    func machineHash(of entry: CheckedInstance, _ content: InstanceContent) -> UInt64 {
        if let probe = entry.checks.first(where: { $0.kind != .ttl }) {
            return machineHash(Array(probe.host.utf8), source: entry.source)
        }
        let address = content.addresses.first ?? []
        return machineHash(
            URLParts(address).map { Array($0.host) } ?? address, source: entry.source)
    }
}
