/// A fresh token, with the table that gives it its rights.
package struct NewToken {
    package let token: String
    /// For the file that `auth.file` names.
    package let lines: String
    let principal: Principals.Principal
    /// Whether any right was asked for. An end is no right.
    let hasRights: Bool

    /// Throws if the name, an app or the day is not valid in an ACL file. `read`: empty or `*` for
    /// every app.
    package init(
        for name: String, write: [String], read: [String] = [], isOperator: Bool = false,
        expires: String? = nil
    ) throws(ConfigurationProblems) {
        func list(_ items: [String]) -> String {
            "[\(items.map(SettingValue.quoted).joined(separator: ", "))]"
        }
        token = Token.make()
        hasRights = !write.isEmpty || !read.isEmpty || isOperator
        var table = [
            "[\(Principals.isName(name) ? name : SettingValue.quoted(name))]",
            "tokens = \(list([TokenDigest(of: Array(token.utf8)).description]))",
            "write = \(list(write))",
        ]
        if isOperator { table.append("operator = true") }
        // A table without the key reads every app, also at nodes of earlier releases.
        if !read.isEmpty, read != ["*"] { table.append("read = \(list(read))") }
        if let expires {
            let day = CalendarDay(expires)?.description ?? SettingValue.quoted(expires)
            table.append("expires = \(day)")
        }
        lines = table.map { $0 + "\n" }.joined()
        principal = try ACLFile(path: "discovery token new", text: lines).principals.all[0]
    }

    /// As `discovery token list` shows it.
    package var id: String { principal.tokens[0].id }

    /// What `lines` can take from others, in a file that the command has not seen.
    package var warnings: [String] {
        Principals([principal]).rightsTaken(since: Principals([])).map {
            "in a file that has no such table yet, \($0)"
        }
    }
}

extension Principals {
    /// The first `read` key and the first operator of a file each change a default.
    func rightsTaken(since old: Principals) -> [String] {
        var taken: [String] = []
        if others.read != nil, old.others.read == nil {
            taken.append(
                "--read takes the right to read from all clients without a token; to keep that "
                    + "right, add the table [others] with read = [\"*\"]")
        }
        if hasOperators, !old.hasOperators {
            taken.append("--operator takes the dashboard's actions from visitors without a token")
        }
        return taken
    }
}
