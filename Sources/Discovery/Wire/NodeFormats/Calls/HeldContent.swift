package import DiscoveryCore

/// Reads the content of an instance that another node holds. That node has checked it when it came
/// from a client, but the bytes come over the network. So the limits of a registration apply again.
package enum HeldContent {
    /// Returns nil if the content breaks a limit.
    package static func make(
        region: [UInt8], version: [UInt8], addrs: [[UInt8]], metadata: [InstanceContent.Entry],
        _ limits: WireLimits
    ) -> InstanceContent? {
        let content = InstanceContent(
            region: region, version: version, addrs: addrs, metadata: metadata)
        return content.flatMap { read($0.packed, limits) }
    }

    /// Returns nil if the content breaks a limit, or is not packed as `InstanceContent` packs it.
    /// Equal contents need equal bytes, because bytes decide between writes with equal versions,
    /// and all nodes must decide alike.
    ///
    /// Copies no field: a node that starts reads a hundred thousand contents.
    static func read(_ packed: [UInt8], _ limits: WireLimits) -> InstanceContent? {
        let bytes = packed.span
        var walk = Walk()
        guard let region = walk.field(of: bytes, bytesMax: limits.fieldBytesMax),
            !packed[region].contains(where: { $0 < 0x20 || $0 == 0x7F }),
            walk.field(of: bytes, bytesMax: limits.fieldBytesMax) != nil,
            let addrs = walk.number(of: bytes), addrs > 0, addrs <= limits.addrsMax
        else { return nil }
        for _ in 0..<addrs {
            let address = walk.field(of: bytes, bytesMax: limits.fieldBytesMax)
            guard let address, !address.isEmpty else { return nil }
        }
        guard let entries = walk.number(of: bytes), entries <= limits.heldEntriesMax else {
            return nil
        }
        var size = 0
        var last: Range<Int>?
        for _ in 0..<entries {
            guard let key = walk.field(of: bytes), let value = walk.field(of: bytes) else {
                return nil
            }
            if let last, !bytes.extracting(last).precedes(bytes.extracting(key)) { return nil }
            last = key
            size += key.count + value.count
        }
        guard size <= limits.heldMetadataBytesMax, walk.position == packed.count,
            packed[0] == (walk.isPlain ? 1 : 0)
        else { return nil }
        return InstanceContent(canonical: packed)
    }

    /// Like `InstanceContent.Reader`, but for bytes that have not been checked. Each step returns
    /// nil if the bytes end too early.
    private struct Walk {
        private(set) var position = 1
        /// Whether no field so far has a byte that JSON escapes.
        private(set) var isPlain = true

        /// Also returns nil if the field is too long, or not UTF-8.
        mutating func field(of packed: Span<UInt8>, bytesMax: Int = .max) -> Range<Int>? {
            guard let count = number(of: packed), count <= bytesMax,
                packed.count - position >= count
            else { return nil }
            let range = position..<position + count
            position += count
            for index in range where !packed[index].isPlainInJSON {
                isPlain = false
                return packed.extracting(range).firstInvalidUTF8 == nil ? range : nil
            }
            return range
        }

        mutating func number(of packed: Span<UInt8>) -> Int? {
            guard packed.count - position >= 2 else { return nil }
            defer { position += 2 }
            return Int(packed[position]) << 8 | Int(packed[position + 1])
        }
    }
}

extension WireLimits {
    /// `color` becomes one more entry, besides those that were sent as metadata.
    var heldEntriesMax: Int { metadataEntriesMax + 1 }
    /// More than any node has taken in: the metadata as it was sent, `color`, and for each entry
    /// the room for a number like `1e99` that the other node keeps written out.
    var heldMetadataBytesMax: Int {
        metadataBytesMax + metadataEntriesMax * WireLimits.numberTextBytesMax + fieldBytesMax
    }
    /// The length of a number with 38 digits and an exponent of -128 to 127, written out.
    private static let numberTextBytesMax = 170
}
