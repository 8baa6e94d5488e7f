/// The data that a client gives its instance, apart from the status: region, version, addresses and
/// metadata.
///
/// Packed into one allocation, with the metadata sorted by key, so equal contents have equal bytes.
/// These bytes decide whether a write changed anything, and which of two writes with equal versions
/// wins.
///
/// Layout: a flag byte (`isPlain`), region, version, the number of addresses, the addresses, the
/// number of metadata entries, and their keys and values in turn. A number has two bytes,
/// big-endian, and so has the length in front of each field.
package struct InstanceContent: Equatable, Sendable {
    package let packed: [UInt8]

    /// How many bytes a field may have. Its length is written in two bytes.
    package static let fieldBytesMax = Int(UInt16.max)
    /// How many addresses, or metadata entries, an instance may have. Written in two bytes too.
    package static let entriesMax = Int(UInt16.max)

    package struct Entry: Equatable, Sendable {
        package var key: [UInt8]
        package var value: [UInt8]

        package init(key: [UInt8], value: [UInt8]) {
            self.key = key
            self.value = value
        }
    }

    /// If several metadata entries have the same key, the last one counts. Returns nil if a field
    /// or a list is longer than its maximum.
    package init?(region: [UInt8], version: [UInt8], addrs: [[UInt8]], metadata: [Entry]) {
        let entries = InstanceContent.canonical(metadata)
        guard addrs.count <= InstanceContent.entriesMax,
            entries.count <= InstanceContent.entriesMax
        else { return nil }
        var size = 1 + 2 + region.count + 2 + version.count + 4
        for address in addrs { size += 2 + address.count }
        for entry in entries { size += 4 + entry.key.count + entry.value.count }

        var packed: [UInt8] = []
        var isWritten = true
        packed.append(addingCapacity: size) { out in
            out.append(1)
            isWritten = Self.append(region, to: &out) && Self.append(version, to: &out)
            Self.append(count: addrs.count, to: &out)
            for address in addrs where !Self.append(address, to: &out) { isWritten = false }
            Self.append(count: entries.count, to: &out)
            for index in entries.indices {
                if !Self.append(entries[index].key, to: &out) { isWritten = false }
                if !Self.append(entries[index].value, to: &out) { isWritten = false }
            }
        }
        guard isWritten else { return nil }
        self.packed = packed
    }

    /// Takes bytes that are packed already. The caller has checked that they are exactly what the
    /// other `init` would have made.
    package init(canonical packed: [UInt8]) { self.packed = packed }

    /// Whether no byte needs escaping in JSON: all are printable ASCII other than `"`, `\`, `<`,
    /// `>`, `&`. Computed once per write, so that a read copies the bytes without looking at each.
    package var isPlain: Bool { packed[0] == 1 }

    package var reader: Reader { Reader() }

    /// Reads the fields in their order. Keeps only a position: the caller passes `packed`.
    package struct Reader {
        private var position = 1

        package mutating func field(of packed: Span<UInt8>) -> ByteRange {
            let length = count(in: packed)
            defer { position += length }
            return ByteRange(start: position, count: length)
        }

        package mutating func count(in packed: Span<UInt8>) -> Int {
            defer { position += 2 }
            return Int(packed[position]) << 8 | Int(packed[position + 1])
        }
    }

    package var addresses: [[UInt8]] {
        let span = packed.span
        var reader = self.reader
        for _ in 0..<2 { _ = reader.field(of: span) }
        return (0..<reader.count(in: span)).map { _ in packed.copy(reader.field(of: span)) }
    }

    /// Allocates nothing.
    package func hasAddress(where isWanted: (Span<UInt8>) -> Bool) -> Bool {
        let span = packed.span
        var reader = self.reader
        for _ in 0..<2 { _ = reader.field(of: span) }
        for _ in 0..<reader.count(in: span)
        where isWanted(span.extracting(reader.field(of: span).range)) { return true }
        return false
    }

    package var region: ArraySlice<UInt8> {
        var reader = self.reader
        return packed[reader.field(of: packed.span).range]
    }

    /// The version of the instance's program.
    package var programVersion: ArraySlice<UInt8> {
        var reader = self.reader
        _ = reader.field(of: packed.span)
        return packed[reader.field(of: packed.span).range]
    }

    /// Whether both have the same version and addresses.
    package func isOfSameProcess(as other: InstanceContent) -> Bool {
        programVersion == other.programVersion && hasSameAddresses(as: other)
    }

    package func hasSameAddresses(as other: InstanceContent) -> Bool {
        let (one, two) = (packed.span, other.packed.span)
        var (left, right) = (reader, other.reader)
        for _ in 0..<2 { _ = (left.field(of: one), right.field(of: two)) }
        let count = left.count(in: one)
        if right.count(in: two) != count { return false }
        for _ in 0..<count {
            let address = one.extracting(left.field(of: one).range)
            if !address.holdsSame(as: two.extracting(right.field(of: two).range)) { return false }
        }
        return true
    }

    /// The value of a metadata key; nil if it is missing or empty. Allocates nothing.
    package func value(for key: String) -> ArraySlice<UInt8>? { value(forKey: key.utf8.span) }

    @inline(__always)
    package func value(forKey wanted: Span<UInt8>) -> ArraySlice<UInt8>? {
        let span = packed.span
        var reader = self.reader
        for _ in 0..<2 { _ = reader.field(of: span) }
        for _ in 0..<reader.count(in: span) { _ = reader.field(of: span) }
        for _ in 0..<reader.count(in: span) {
            let (name, value) = (reader.field(of: span), reader.field(of: span))
            if span.extracting(name.range).holdsSame(as: wanted) {
                return value.isEmpty ? nil : packed[value.range]
            }
        }
        return nil
    }

    /// The entries whose keys are wanted, sorted by key.
    package func metadata(where isWanted: (_ key: Span<UInt8>) -> Bool)
        -> [(key: String, value: String)]
    {
        func text(_ field: ByteRange) -> String {
            String(decoding: packed[field.range], as: UTF8.self)
        }
        let span = packed.span
        var (reader, entries) = (self.reader, [(key: String, value: String)]())
        for _ in 0..<2 { _ = reader.field(of: span) }
        for _ in 0..<reader.count(in: span) { _ = reader.field(of: span) }
        for _ in 0..<reader.count(in: span) {
            let (key, value) = (reader.field(of: span), reader.field(of: span))
            if isWanted(span.extracting(key.range)) { entries.append((text(key), text(value))) }
        }
        return entries
    }

    /// How many entries the metadata has, and the bytes of their keys and values.
    package var metadataSize: (entries: Int, bytes: Int) {
        let span = packed.span
        var reader = self.reader
        _ = reader.field(of: span)
        _ = reader.field(of: span)
        for _ in 0..<reader.count(in: span) { _ = reader.field(of: span) }
        let entries = reader.count(in: span)
        var bytes = 0
        for _ in 0..<2 * entries { bytes += Int(reader.field(of: span).count) }
        return (entries, bytes)
    }

    /// This content with `changes` added to its metadata, where they replace entries with the same
    /// key. If `keepsOld` is false, they replace all metadata. Returns nil as `init` does.
    package func merging(_ changes: [Entry], keepsOld: Bool) -> InstanceContent? {
        let parts = unpacked
        let metadata = keepsOld ? parts.metadata + changes : changes
        return InstanceContent(
            region: parts.region, version: parts.version, addrs: parts.addrs, metadata: metadata)
    }

    package struct Parts: Equatable, Sendable {
        package var region: [UInt8]
        package var version: [UInt8]
        package var addrs: [[UInt8]]
        package var metadata: [Entry]
    }

    /// The fields as separate values. Allocates each of them: for rare paths and tests.
    package var unpacked: Parts {
        let span = packed.span
        var reader = self.reader
        let region = Array(packed[reader.field(of: span).range])
        let version = Array(packed[reader.field(of: span).range])
        var addrs: [[UInt8]] = []
        for _ in 0..<reader.count(in: span) {
            addrs.append(Array(packed[reader.field(of: span).range]))
        }
        var metadata: [Entry] = []
        for _ in 0..<reader.count(in: span) {
            let key = Array(packed[reader.field(of: span).range])
            metadata.append(Entry(key: key, value: Array(packed[reader.field(of: span).range])))
        }
        return Parts(region: region, version: version, addrs: addrs, metadata: metadata)
    }

    /// The entries sorted by key. If several have the same key, only the last one is kept.
    private static func canonical(_ metadata: [Entry]) -> [Entry] {
        // Go writes the keys of a map in this order.
        let isSorted = metadata.indices.dropFirst().allSatisfy {
            metadata[$0 - 1].key.precedes(metadata[$0].key)
        }
        if isSorted { return metadata }
        let order = metadata.indices.sorted { left, right in
            if metadata[left].key == metadata[right].key { return left < right }
            return metadata[left].key.precedes(metadata[right].key)
        }
        var entries: [Entry] = []
        entries.reserveCapacity(metadata.count)
        for index in order {
            if let last = entries.last, last.key == metadata[index].key { entries.removeLast() }
            entries.append(metadata[index])
        }
        return entries
    }

    private static func append(count: Int, to packed: inout OutputSpan<UInt8>) {
        packed.append(UInt8(truncatingIfNeeded: count >> 8))
        packed.append(UInt8(truncatingIfNeeded: count))
    }

    private static func append(_ field: [UInt8], to packed: inout OutputSpan<UInt8>) -> Bool {
        if field.count > fieldBytesMax { return false }
        append(count: field.count, to: &packed)
        if !field.allSatisfy(\.isPlainInJSON) { packed[0] = 0 }
        for byte in field { packed.append(byte) }
        return true
    }
}

extension UInt8 {
    /// Whether the byte is printable ASCII that Go does not escape in JSON.
    package var isPlainInJSON: Bool {
        self >= 0x20 && self < 0x7F && self != UInt8(ascii: "\"") && self != UInt8(ascii: "\\")
            && self != UInt8(ascii: "<") && self != UInt8(ascii: ">") && self != UInt8(ascii: "&")
    }
}
