package import DiscoveryCore

/// What somebody types to find instances: words that all have to match, whatever their case. `a|b`
/// is either of them.
package struct TextSearch {
    /// Further characters are ignored, which bounds the time of a search.
    package static let lengthMax = 200

    /// The alternatives of each word.
    private let words: [[[UInt8]]]

    package init(_ text: String) {
        words = text.prefix(Self.lengthMax).lowercased().split(separator: " ")
            .map { $0.split(separator: "|").map { Array($0.utf8) } }
    }

    package var isEmpty: Bool { words.isEmpty }

    package func matches(_ text: String) -> Bool {
        // A search in the characters of a string takes many times as long.
        let bytes = Array(text.lowercased().utf8)
        func has(_ word: [UInt8]) -> Bool {
            bytes.indices.contains { bytes[$0] == word[0] && bytes[$0...].starts(with: word) }
        }
        return words.allSatisfy { $0.contains(where: has) }
    }

    /// Looks at the appid, the zone, the hostname, the addresses, `version=VERSION`, and
    /// `KEY=VALUE` for each entry of the metadata.
    package func matches(_ instance: Instance) -> Bool {
        if isEmpty { return true }
        let (key, content) = (instance.key, instance.content.unpacked)
        var fields = [key.appid, key.zone, key.hostname].map(key.packed.copy) + content.addrs
        if !content.version.isEmpty { fields.append("version=".utf8 + content.version) }
        fields += content.metadata.map { $0.key + "=".utf8 + $0.value }
        // A word has no space, so it lies within one field.
        return matches(String(decoding: Array(fields.joined(separator: " ".utf8)), as: UTF8.self))
    }
}
