internal import DiscoveryPlatform

/// A TOML file as a flat list of keys, before they are checked.
struct ConfigurationFile: Sendable, Equatable {
    /// The path of the file as the user gave it. Every error about the file begins with it.
    var path: String
    /// Every key, in the order of the tables.
    var entries: [SettingEntry] = []
    /// Every table, empty ones too.
    var tables: [String] = []

    /// A configuration of 64 zones with 64 nodes each is 100 KB.
    static let bytesMax = 1_048_576

    init(path: String) throws(ConfigurationProblems) {
        try self.init(path: path, text: try Self.text(path: path))
    }

    static func text(path: String) throws(ConfigurationProblems) -> String {
        do throws(TextFileError) {
            return try TextFile.read(path, bytesMax: bytesMax)
        } catch {
            throw ConfigurationProblems(
                all: [.unreadable(path: path, reason: error.description)])
        }
    }

    /// Parses text as though it were the content of the file.
    init(path: String, text: String) throws(ConfigurationProblems) {
        self.path = path
        guard !text.utf8.contains(0) else {
            throw ConfigurationProblems(
                all: [.unreadable(path: path, reason: "it has a zero byte, so it is not text")])
        }
        let document: TOMLDocument
        do {
            document = try TOMLDocument(text)
        } catch {
            let problem: ConfigurationError =
                error.line == 0
                ? .unreadable(path: path, reason: error.message)
                : .notTOML(
                    path: path, line: error.line, column: error.column, reason: error.message)
            throw ConfigurationProblems(all: [problem])
        }
        for member in document.members {
            guard member.value == .table else {
                add(table: "", key: member.key, value: member.value)
                continue
            }
            tables.append(member.key)
            for inner in member.members {
                add(table: member.key, key: inner.key, value: inner.value)
            }
        }
    }

    private mutating func add(table: String, key: String, value: SettingValue) {
        entries.append(
            SettingEntry(
                origin: path, spelling: table.isEmpty ? key : "\(table).\(key)", table: table,
                key: key, value: value))
    }
}
