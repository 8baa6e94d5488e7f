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
    /// Whether derived files are replaced whatever they hold.
    var replacesEdits = false

    private static let stampStart = "# Do not edit: discovery init derives this file. "

    /// The folder need not exist.
    init(_ given: String) {
        let relative =
            given.hasPrefix("/") ? given : "\(FileReplacement.target(of: ".") ?? ".")/\(given)"
        path = FileReplacement.target(of: given) ?? relative
    }

    func exists(_ name: String) -> Bool { unsafe access("\(path)/\(name)", F_OK) == 0 }

    /// The names in the folder, which need not exist.
    var names: [String] {
        do { return try Folder(path: path).names(countMax: .max).sorted() } catch { return [] }
    }

    /// The folders of present and former nodes.
    var machines: [String] { names.filter { exists("\($0)/node.key") } }

    /// The text as it will be; nil if there is no such file.
    func text(of name: String) throws(ConfigurationProblems) -> String? {
        if let change = changes.last(where: { $0.name == name }) { return change.text }
        if !exists(name), errno == ENOENT { return nil }
        do {
            return try TextFile.read("\(path)/\(name)", bytesMax: ConfigurationFile.bytesMax)
        } catch {
            let tool = name.hasSuffix(".crt") ? "x509" : name.hasSuffix(".key") ? "pkey" : nil
            var reason = error.description
            if error == .notUTF8, let tool {
                reason = "it is not plain PEM: openssl \(tool) -in \(name) prints it in that form"
            }
            throw ConfigurationProblems(all: [.unreadable(path: "\(path)/\(name)", reason: reason)])
        }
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
        if !replacesEdits, let present = try text(of: name) {
            if present.hasPrefix(stamp(body)) { return }
            guard present.hasPrefix(stamp(String(present.drop { $0 != "\n" }.dropFirst()))) else {
                throw edited(name)
            }
        }
        changes.append((name, stamp(body) + body, access))
    }

    /// Puts a copy of a file that other programs read too, and which so has no stamp. Throws
    /// rather than replace a text that `isOldCopy` does not know.
    mutating func copy(
        _ name: String, _ text: String, for access: Access = .everybody,
        isOldCopy: (String) -> Bool
    ) throws(ConfigurationProblems) {
        if !replacesEdits, let present = try self.text(of: name), !text.contains(present),
            !isOldCopy(present)
        {
            throw edited(name)
        }
        try put(name, text, for: access)
    }

    private func edited(_ name: String) -> ConfigurationProblems {
        ConfigurationProblems(
            "\(path)/\(name) was edited, and is out of date: move your edit to the folder's own "
                + "files, or to a copy, and delete the file")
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

    /// A checkout from a repository has lost the modes, so that everybody may read it.
    func protectSecrets() {
        let secrets = ["ca.key", "cluster.token", "operator.token", "operator.env"]
        for name in secrets + machines.flatMap({ ["\($0)/node.key", "\($0)/cluster.token"] }) {
            var status = stat()
            guard unsafe stat("\(path)/\(name)", &status) == 0, status.st_mode & S_IROTH != 0
            else { continue }
            unsafe chmod("\(path)/\(name)", Access.owner.rawValue)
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
