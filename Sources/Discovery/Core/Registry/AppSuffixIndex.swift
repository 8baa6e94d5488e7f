/// Finds the apps whose names end with a dot and a given name, in any case. DNS must not deny
/// `hello` while `demo.hello` exists.
struct AppSuffixIndex {
    /// Longer suffixes are not found. The limit bounds what one app costs here.
    private static let labelsMax = 8

    /// By the hash of env and suffix. Never walked.
    private var table: [UInt64: Set<AppIndex>] = [:]

    func apps(endingWith suffix: AppKey) -> Set<AppIndex> {
        table[Self.hash(suffix, from: suffix.appid.range.lowerBound)] ?? []
    }

    mutating func insert(_ app: AppIndex, _ key: AppKey) {
        for hash in Self.hashes(of: key) { table[hash, default: []].insert(app) }
    }

    mutating func remove(_ app: AppIndex, _ key: AppKey) {
        for hash in Self.hashes(of: key) {
            table[hash]?.remove(app)
            if table[hash]?.isEmpty == true { table[hash] = nil }
        }
    }

    private static func hashes(of key: AppKey) -> [UInt64] {
        key.appid.range.filter { key.packed[$0] == UInt8(ascii: ".") }.suffix(labelsMax)
            .map { hash(key, from: $0 + 1) }
    }

    private static func hash(_ key: AppKey, from start: Int) -> UInt64 {
        var text = key.packed[key.env.range].map(\.lowercased)
        text.append(0)
        for byte in key.packed[start..<key.appid.range.upperBound] {
            text.append(byte.lowercased)
        }
        return ByteHash.common.wide(text.span)
    }
}

extension Registry {
    func hasApp(endingWith suffix: AppKey, admits: (AppKey) -> Bool) -> Bool {
        suffixes.apps(endingWith: suffix).contains { admits(apps[Int($0)].key) }
    }
}
