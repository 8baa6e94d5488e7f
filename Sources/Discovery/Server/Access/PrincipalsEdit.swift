/// Adds a token to the text of an ACL file, and leaves the rest of the text as it is.
enum PrincipalsEdit {
    /// `lines`: the table that `Server.makeToken` has made for the token. `hasRights`: whether that
    /// was given any, which an existing table must then have already.
    static func adding(
        _ token: String, lines: String, hasRights: Bool, to text: String, path: String
    ) throws(ConfigurationProblems) -> String {
        func principals(_ text: String) throws(ConfigurationProblems) -> Principals {
            try Principals(try ConfigurationFile(path: path, text: text))
        }
        func refusal(_ reason: String) -> ConfigurationProblems {
            ConfigurationProblems(all: [.unreadable(path: path, reason: reason)])
        }
        let bytes = Array(token.utf8)
        guard let wanted = try principals(lines).owner(of: bytes) else { throw refusal("no table") }
        let end = text.contains("\r\n") ? "\r\n" : "\n"
        guard let present = try principals(text).named(wanted.name) else {
            // A mistyped name would otherwise get a token that reads every app.
            guard hasRights else {
                throw refusal(
                    "there is no table [\(wanted.name)]: check the name, or give a new one its "
                        + "rights with --write, --read or --operator")
            }
            let gap = text.isEmpty ? "" : text.last?.isNewline == true ? end : end + end
            let result = text + gap + lines.replacing("\n", with: end)
            _ = try principals(result)
            return result
        }
        if hasRights, present.rights != wanted.rights {
            throw refusal(
                "[\(present.name)] has other rights: edit them in the file, or leave out --write, "
                    + "--read, --operator and --expires to add only a token")
        }
        // The parser judges each attempt, so that no comment or string can mislead this.
        for attempt in attempts(inserting: "\"\(TokenDigest(of: bytes))\"", present, in: text, end)
        {
            do {
                if try principals(attempt).owner(of: bytes)?.name == present.name { return attempt }
            } catch {
                continue
            }
        }
        throw refusal(
            "the tokens of [\(present.name)] are written in an unusual way: edit the file")
    }

    /// The text with the digest in the first list of tokens behind the table's name, or in a new
    /// line below that name.
    private static func attempts(
        inserting digest: String, _ principal: Principals.Principal, in text: String, _ end: String
    ) -> [String] {
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        func bare(_ line: Substring) -> String { line.filter { !" \t\"'".contains($0) } }
        guard let head = lines.firstIndex(where: { bare($0).hasPrefix("[\(principal.name)]") })
        else { return [] }
        var (inList, inLine) = (text, text)
        inLine.insert(contentsOf: "\(end)tokens = [\(digest)]", at: lines[head].endIndex)
        guard
            let line = lines[head...].first(where: { bare($0).lowercased().hasPrefix("tokens=[") }),
            let bracket = line.firstIndex(of: "[")
        else { return [inLine] }
        inList.insert(
            contentsOf: digest + (principal.tokens.isEmpty ? "" : ", "),
            at: line.index(after: bracket))
        return [inList, inLine]
    }
}
