package import DiscoveryCore

/// What somebody types to find instances: words that all have to match, whatever their case. `a|b`
/// is either of them.
package struct TextSearch {
    /// Further characters are ignored, which bounds the time of a search.
    package static let lengthMax = 200

    /// The alternatives of each word.
    private let words: [[[UInt8]]]
    /// Whether a letter beyond ASCII has two cases. Only then is the text folded as a string, which
    /// takes twenty times as long.
    private let needsUnicode: Bool

    package init(_ text: String) {
        words = text.prefix(Self.lengthMax).lowercased().split(separator: " ")
            .map { $0.split(separator: "|").map { Array($0.utf8) } }
        needsUnicode = text.unicodeScalars.contains { !$0.isASCII && $0.properties.isCased }
    }

    package var isEmpty: Bool { words.isEmpty }

    package func matches(_ text: String) -> Bool { matches(bytes: Array(text.utf8)) }

    /// Looks at the appid, the zone, the hostname, the addresses, `version=VERSION`, and
    /// `KEY=VALUE` for each entry of the metadata.
    package func matches(_ instance: Instance) -> Bool {
        if isEmpty { return true }
        let (key, content) = (instance.key, instance.content)
        let (packed, space) = (content.packed.span, UInt8(ascii: " "))
        var reader = content.reader
        // A word has no space, so it lies within one field.
        let text = [UInt8](capacity: key.packed.count + packed.count + 16) { out in
            func add(_ field: Span<UInt8>, _ end: UInt8) {
                for index in field.indices { out.append(field[index]) }
                out.append(end)
            }
            for name in [key.appid, key.zone, key.hostname] {
                add(key.packed.span.extracting(name.range), space)
            }
            _ = reader.field(of: packed)
            let version = reader.field(of: packed)
            if !version.isEmpty { add("version".utf8.span, UInt8(ascii: "=")) }
            add(packed.extracting(version.range), space)
            for _ in 0..<reader.count(in: packed) {
                add(packed.extracting(reader.field(of: packed).range), space)
            }
            for _ in 0..<reader.count(in: packed) {
                add(packed.extracting(reader.field(of: packed).range), UInt8(ascii: "="))
                add(packed.extracting(reader.field(of: packed).range), space)
            }
        }
        return matches(bytes: text)
    }

    private func matches(bytes: [UInt8]) -> Bool {
        let folded =
            needsUnicode
            ? Array(String(decoding: bytes, as: UTF8.self).lowercased().utf8) : bytes.lowercased
        return words.allSatisfy { $0.contains { Self.occurs($0, in: folded.span) } }
    }

    private static func occurs(_ word: [UInt8], in text: Span<UInt8>) -> Bool {
        let first = word[0]
        for start in text.indices where text[start] == first {
            let rest = text.extracting(start...)
            if word.holdsSame(as: rest.extracting(first: word.count)) { return true }
        }
        return false
    }
}
