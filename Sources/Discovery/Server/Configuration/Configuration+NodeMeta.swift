internal import DiscoveryCore

extension Configuration {
    /// The node registers these entries with its own instance, so that all nodes can show them.
    mutating func readNodeMeta(_ reader: inout SettingReader) {
        let allowed =
            "a list of texts like \"rack=r1\": a key of up to 128 letters, digits, _ and -, and a "
            + "value of up to 512 bytes without control characters, quotes and backslashes"
        let entries: [String] = reader.list("consul.node_meta", countMax: 64, allowed: allowed) {
            let (key, value) = Self.split($0)
            let isKey = key.allSatisfy {
                $0.isASCII && ($0.isLetter || $0.isNumber || "_-".contains($0))
            }
            let isValue = value.utf8.allSatisfy { $0 >= 0x20 && ![0x22, 0x5C, 0x7F].contains($0) }
            let fits = (1...128).contains(key.count) && value.utf8.count <= 512
            return isKey && isValue && fits && $0.contains("=") ? $0 : nil
        }
        node.metadata = Dictionary(entries.map(Self.split)) { $1 }
    }

    private static func split(_ entry: String) -> (key: String, value: String) {
        let key = entry.prefix { $0 != "=" }
        return (String(key), String(entry[key.endIndex...].dropFirst()))
    }
}
