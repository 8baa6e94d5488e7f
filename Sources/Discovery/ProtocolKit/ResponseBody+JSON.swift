internal import DiscoveryWire
internal import FoundationEssentials

extension ResponseBody {
    /// Keys are sorted, so equal values give equal bytes. Traps for a value that JSON cannot hold.
    package mutating func append(json value: some Encodable) { bytes += Self.json(value) }

    /// Encodes item by item, so a long list is given up as soon as memory runs out.
    package mutating func append(jsonList items: some Sequence<some Encodable>)
        throws(MemoryShortage)
    {
        try stream { out, spill throws(MemoryShortage) in
            out.append(UInt8(ascii: "["))
            for (index, item) in items.enumerated() {
                if index > 0 { out.append(UInt8(ascii: ",")) }
                out += Self.json(item)
                if out.count >= Self.smallBytesMax / 2 { try spill(&out) }
            }
            out.append(UInt8(ascii: "]"))
        }
    }

    static func json(_ value: some Encodable) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        do {
            return Array(try encoder.encode(value))
        } catch {
            preconditionFailure("\(type(of: value)) is no JSON: \(error)")
        }
    }
}
