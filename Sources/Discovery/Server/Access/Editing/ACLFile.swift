internal import DiscoveryPlatform

/// The text of an ACL file, for the command `token`. An edit leaves the rest of the text as it is.
/// The parser judges each edit, so that no comment or string can mislead it.
package struct ACLFile {
    /// A token and the rights of its principal.
    package struct Entry {
        package let name: String
        package let id: String
        package let write: [String]
        package let read: [String]
        package let isOperator: Bool
        package let expires: String?
    }

    package let text: String
    let path: String
    let principals: Principals

    /// Throws if the text has a mistake.
    package init(path: String, text: String) throws(ConfigurationProblems) {
        (self.path, self.text) = (path, text)
        principals = try Principals(try ConfigurationFile(path: path, text: text))
    }

    package init(path: String) throws(ConfigurationProblems) {
        try self.init(path: path, text: try ConfigurationFile.text(path: path))
    }

    /// In the order of the file, where `adding` puts a new token first.
    package var entries: [Entry] {
        principals.all.flatMap { principal in
            principal.tokens.map {
                Entry(
                    name: principal.name, id: $0.id, write: principal.write.map(\.description),
                    read: principal.read?.map(\.description) ?? ["*"],
                    isOperator: principal.isOperator, expires: principal.expires?.description)
            }
        }
    }

    /// What an edit does that its author may not expect.
    package func warnings(since old: ACLFile) -> [String] {
        let (before, now) = (old.principals, Int(Clocks.wall / 1_000_000_000))
        var warnings = principals.rightsTaken(since: before)
        for principal in principals.all {
            let former = before.named(principal.name)
            guard principal.tokens.count > former?.tokens.count ?? 0 else { continue }
            if former == nil, principal.read == nil, before.deniesApps {
                warnings.append("[\(principal.name)] is a new table, and may read every app")
            }
            if let day = principal.expires, !principal.isInForce(at: now) {
                warnings.append("the token does not work: [\(principal.name)] expired on \(day)")
            }
        }
        if before.hasOperatorToken(at: now), !principals.hasOperatorToken(at: now) {
            warnings.append("no operator has a token now")
        }
        return warnings
    }

    /// Nil if the text has a mistake.
    func rewritten(as text: String) -> ACLFile? {
        do { return try ACLFile(path: path, text: text) } catch { return nil }
    }

    func refusal(_ reason: String) -> ConfigurationProblems {
        ConfigurationProblems(all: [.refused("\(path): \(reason)")])
    }

    func unusualLayout(of name: String) -> ConfigurationProblems {
        refusal("the tokens of [\(name)] are written in an unusual way: edit the file")
    }
}
