internal import DiscoveryPlatform
internal import Glibc

/// Changes to a folder, which are collected first, so that a mistake leaves the folder as it is.
/// Each file is replaced at once and in the order of the calls, so a kill leaves a prefix of them.
struct FolderDraft {
    enum Access: mode_t {
        case everybody = 0o644
        case owner = 0o600
    }

    /// Absolute.
    let path: String
    private(set) var changes: [(name: String, text: String, access: Access)] = []

    private static let stampStart = "# Do not edit: discovery init derives this file. "

    /// The folder need not exist.
    init(_ given: String) {
        let relative =
            given.hasPrefix("/") ? given : "\(FileReplacement.target(of: ".") ?? ".")/\(given)"
        path = FileReplacement.target(of: given) ?? relative
    }

    func exists(_ name: String) -> Bool { unsafe access("\(path)/\(name)", F_OK) == 0 }

    /// The text as it will be; nil if there is no such file.
    func text(of name: String) throws(ConfigurationProblems) -> String? {
        if let change = changes.last(where: { $0.name == name }) { return change.text }
        if !exists(name), errno == ENOENT { return nil }
        return try ConfigurationFile.text(path: "\(path)/\(name)")
    }

    mutating func put(_ name: String, _ text: String, for access: Access = .everybody)
        throws(ConfigurationProblems)
    {
        if try self.text(of: name) != text { changes.append((name, text, access)) }
    }

    /// Returns the text of a file that is made only once.
    mutating func keep(
        _ name: String, for access: Access, orMake make: () throws(ConfigurationProblems) -> String
    ) throws(ConfigurationProblems) -> String {
        if let text = try text(of: name) { return text }
        let text = try make()
        changes.append((name, text, access))
        return text
    }

    /// Puts a file whose first line has the digest of the rest, by which a later run sees an edit.
    /// Throws rather than replace an edited file.
    mutating func derive(_ name: String, _ body: String, for access: Access = .everybody)
        throws(ConfigurationProblems)
    {
        func stamp(_ body: String) -> String {
            "\(Self.stampStart)\(TokenDigest(of: Array(body.utf8)).id)\n"
        }
        if let present = try text(of: name) {
            if present.hasPrefix(stamp(body)) { return }
            guard present.hasPrefix(stamp(String(present.drop { $0 != "\n" }.dropFirst()))) else {
                throw ConfigurationProblems(
                    "\(path)/\(name) was edited, and is out of date: move your edit to the "
                        + "folder's own discovery.toml or auth.toml, or to a copy, and delete "
                        + "the file")
            }
        }
        changes.append((name, stamp(body) + body, access))
    }

    /// Makes the folder, and holds the lock that `discovery token` takes for an edit too.
    func whileLocked<Value>(_ work: () throws(ConfigurationProblems) -> Value)
        throws(ConfigurationProblems) -> Value
    {
        try Self.make(path)
        let folder = unsafe open(path, O_RDONLY | O_CLOEXEC)
        defer { close(folder) }
        _ = flock(folder, LOCK_EX)
        return try work()
    }

    func write() throws(ConfigurationProblems) {
        for (name, text, access) in changes {
            let target = FileReplacement.target(of: "\(path)/\(name)") ?? "\(path)/\(name)"
            let parent = String(target[..<(target.lastIndex(of: "/") ?? target.endIndex)])
            try Self.make(parent)
            // The name is always the same, so the next run clears away what a kill has left.
            let code = FileReplacement.replace(
                target, by: Array(text.utf8), aside: "\(parent)/.init.tmp", mode: access.rawValue)
            if code == 0 { continue }
            let cause = TextFileError.system(number: code)
            throw ConfigurationProblems("\(target): cannot be written: \(cause)")
        }
    }

    private static func make(_ folder: String) throws(ConfigurationProblems) {
        do {
            try StateHome.make(folder)
        } catch {
            throw ConfigurationProblems("\(folder): cannot be written: \(error)")
        }
    }
}
