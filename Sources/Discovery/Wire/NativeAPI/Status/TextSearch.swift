package import DiscoveryCore

/// What somebody types to find instances: words that all have to match, whatever their case. `a|b`
/// is either of them.
///
/// A word has no space, so it lies within one field. ASCII fields are searched in place, and only
/// other fields become strings.
package struct TextSearch {
    /// A bit for each word.
    private typealias Words = UInt128

    private struct Alternative {
        let text: String
        let bytes: [UInt8]
        let word: Words
    }

    private enum ByteKind { case other, beginning, needsString }

    /// Further characters are ignored, so that the words fit into `Words`.
    package static let lengthMax = 200
    private static let (knownFieldsMax, knownBytesMax) = (4_096, 1_024)

    private var alternatives: [Alternative] = []
    private var all: Words = 0
    private var kinds = InlineArray<256, ByteKind>(repeating: .other)
    private let hasEqualsSign: Bool
    private let versionKey = Array("version".utf8)
    /// The results for fields beyond ASCII, which many instances tend to share.
    private var knownFields: [[UInt8]: Words] = [:]
    private var buffer: [UInt8] = []

    package init(_ text: String) {
        hasEqualsSign = text.utf8.contains(UInt8(ascii: "="))
        let words = text.prefix(Self.lengthMax).lowercased().split(separator: " ")
        for (index, word) in words.enumerated() {
            all |= 1 << index
            alternatives += word.split(separator: "|").map {
                Alternative(text: String($0), bytes: Array($0.utf8), word: 1 << index)
            }
        }
        for byte in UInt8.min...UInt8.max {
            // A string takes CR LF for one character.
            if byte >= 0x80 || byte == 0x0D {
                kinds[Int(byte)] = .needsString
            } else if alternatives.contains(where: { $0.bytes[0] == Self.lowered(byte) }) {
                kinds[Int(byte)] = .beginning
            }
        }
    }

    package var isEmpty: Bool { all == 0 }

    package mutating func matches(_ text: String) -> Bool {
        isEmpty || words(in: text.utf8.span) == all
    }

    /// Looks at the appid, the zone, the hostname, the addresses, `version=VERSION`, and
    /// `KEY=VALUE` for each entry of the metadata.
    package mutating func matches(_ instance: Instance) -> Bool {
        if isEmpty { return true }
        let (key, content) = (instance.key, instance.content)
        let (keyBytes, contentBytes) = (key.packed, content.packed)
        let (names, packed) = (keyBytes.span, contentBytes.span)
        var found = words(in: names.extracting(key.appid.range))
        found |= words(in: names.extracting(key.zone.range))
        found |= words(in: names.extracting(key.hostname.range))
        var reader = content.reader
        _ = reader.field(of: packed)
        let (label, version) = (versionKey, reader.field(of: packed).range)
        if !version.isEmpty { found |= words(in: label.span, packed.extracting(version)) }
        for _ in 0..<reader.count(in: packed) {
            found |= words(in: packed.extracting(reader.field(of: packed).range))
        }
        for _ in 0..<reader.count(in: packed) {
            let (name, value) = (reader.field(of: packed).range, reader.field(of: packed).range)
            found |= words(in: packed.extracting(name), packed.extracting(value))
        }
        return found == all
    }

    private mutating func words(in name: Span<UInt8>, _ value: Span<UInt8>) -> Words {
        guard hasEqualsSign else { return words(in: name) | words(in: value) }
        var entry = exchange(&buffer, with: [])
        entry.removeAll(keepingCapacity: true)
        entry.append(addingCapacity: name.count + 1 + value.count) { out in
            for index in name.indices { out.append(name[index]) }
            out.append(UInt8(ascii: "="))
            for index in value.indices { out.append(value[index]) }
        }
        let found = words(in: entry.span)
        buffer = entry
        return found
    }

    private mutating func words(in field: Span<UInt8>) -> Words {
        var found: Words = 0
        for start in field.indices {
            switch kinds[Int(field[start])] {
            case .other: break
            case .needsString: return words(inUnicode: field.copied)
            case .beginning:
                for index in alternatives.indices
                where Self.has(alternatives[index].bytes, at: start, in: field) {
                    found |= alternatives[index].word
                }
            }
        }
        return found
    }

    private mutating func words(inUnicode field: [UInt8]) -> Words {
        if let known = knownFields[field] { return known }
        let text = String(decoding: field, as: UTF8.self).lowercased()
        let found = alternatives.reduce(Words(0)) {
            text.firstRange(of: $1.text) == nil ? $0 : $0 | $1.word
        }
        if knownFields.count == Self.knownFieldsMax { knownFields = [:] }
        if field.count <= Self.knownBytesMax { knownFields[field] = found }
        return found
    }

    private static func has(_ bytes: [UInt8], at start: Int, in field: Span<UInt8>) -> Bool {
        guard bytes.count <= field.count - start else { return false }
        for index in bytes.indices where bytes[index] != lowered(field[start + index]) {
            return false
        }
        return true
    }

    private static func lowered(_ byte: UInt8) -> UInt8 { byte &- 0x41 < 26 ? byte | 0x20 : byte }
}
