/// Reads principals. Each is a table of the file:
///
/// ```toml
/// [shop-team]
/// tokens = ["sha256:…"]
/// write = ["prod/shop.*"]
/// ```
extension Principals {
    /// Tokens, addresses and apps of one principal.
    private static let itemsMax = 256

    convenience init(_ file: ConfigurationFile) throws(ConfigurationProblems) {
        var reader = SettingReader(origin: file.path)
        for entry in file.entries { reader.add(entry) }
        for table in file.tables { reader.add(table: table) }
        let tables = Dictionary(grouping: file.entries, by: \.table)
        func value(of key: String, in table: String) -> SettingValue? {
            tables[table]?.first { $0.key.lowercased() == key }?.value
        }
        var all: [Principal] = []
        var othersReadAll = false
        for name in file.tables {
            let read = value(of: "read", in: name)
            let readsAll = read == .list([.string("*")])
            if readsAll { reader.ignore("\(name).read") }
            if name.lowercased() == "others" { othersReadAll = readsAll }
            if !Self.isName(name) {
                reader.reject(
                    "the name", found: SettingValue.quoted(name),
                    allowed: "letters, digits, hyphens and underscores")
            }
            all.append(
                Principal(
                    name: name,
                    tokens: reader.list(
                        "\(name).tokens", countMax: Self.itemsMax, allowed: Rule.tokens,
                        mayHoldSecret: true, reading: TokenDigest.init),
                    certificates: reader.list(
                        "\(name).certificates", countMax: Self.itemsMax, allowed: Rule.hosts,
                        reading: { SettingReader.isName($0) && !$0.isEmpty ? $0 : nil }),
                    addresses: reader.addressRanges("\(name).addresses", countMax: Self.itemsMax),
                    write: reader.apps("\(name).write", countMax: Self.itemsMax),
                    read: read == nil || readsAll
                        ? nil : reader.apps("\(name).read", countMax: Self.itemsMax),
                    isOperator: reader.boolean("\(name).operator", default: false),
                    expires: reader.day("\(name).expires")))
        }
        for principal in all where principal.isOperator {
            // An operator whose last token is revoked keeps an empty list.
            let isUnnamed =
                principal.isAnonymous && value(of: "tokens", in: principal.name) == nil
            guard isUnnamed || principal.name.lowercased() == "others" else { continue }
            reader.reject(
                "\(principal.name).operator", found: "true",
                allowed:
                    "false in [others], and in a table without tokens, certificates or addresses")
        }
        Self.rejectSharedTokens(of: all, &reader)
        reader.rejectUnknown()
        if !reader.problems.isEmpty { throw ConfigurationProblems(all: reader.problems) }
        self.init(all, othersReadAll: othersReadAll)
    }

    /// A caller has the rights of one table: the one with its token.
    private static func rejectSharedTokens(of all: [Principal], _ reader: inout SettingReader) {
        var owners: [TokenDigest: String] = [:]
        for principal in all {
            for token in Set(principal.tokens) {
                guard let owner = owners.updateValue(principal.name, forKey: token) else {
                    continue
                }
                reader.reject(
                    "\(principal.name).tokens", found: "a token that [\(owner)] has too",
                    allowed: "a token of its own for each table: see discovery token new --help")
            }
        }
    }

    /// Whether a table of TOML can have this name without quotes.
    static func isName(_ name: String) -> Bool {
        !name.isEmpty
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) }
    }
}

extension SettingReader {
    fileprivate mutating func apps(_ key: String, countMax: Int) -> [AppPattern] {
        list(key, countMax: countMax, allowed: Rule.apps, reading: AppPattern.init)
    }
}

extension Rule {
    fileprivate static let hosts =
        "a list of names that the certificates of clients are valid for, like [\"shop.internal\"]"
    fileprivate static let tokens =
        "a list of the hashes that discovery token new has printed, like [\"sha256:9f86…\"]"
    fileprivate static let apps =
        "a list of apps with their env, like [\"prod/shop.api\", \"prod/shop.*\"], where a star "
        + "may stand at the end only"
}
