/// The states that a cluster's folder has had, one line each. `install.sh` takes only a folder
/// whose history has the machine's last line, so an old copy cannot bring a revoked token back.
///
/// A line's digest covers the line before it. So a state that returns gets a new line, which no
/// older copy has.
struct FolderHistory {
    static let name = "history"

    private(set) var lines: [String]

    var text: String { lines.map { $0 + "\n" }.joined() }

    init(_ text: String?) {
        lines = (text ?? "").split(whereSeparator: \.isNewline).map(String.init)
    }

    /// Adds a line unless the last one has this state. `copied`: the files that machines get
    /// without a stamp. Their own digests let `hasCopied` tell an old copy from an edit.
    mutating func note(_ files: [String], copied: [String]) {
        func line(after previous: String?) -> String {
            let state = ([previous ?? ""] + files + copied).joined(separator: "\0")
            return ([state] + copied).map(SharedSettings.digest).joined(separator: " ")
        }
        if lines.last != line(after: lines.dropLast().last) {
            lines.append(line(after: lines.last))
        }
    }

    func hasCopied(_ file: String) -> Bool {
        let digest = SharedSettings.digest(of: file)
        return lines.contains { $0.contains(digest) }
    }
}
