extension ACLFile {
    /// Throws if the table of that name has other rights than those that were asked for.
    package func adding(_ new: NewToken) throws(ConfigurationProblems) -> ACLFile {
        let wanted = new.principal
        let end = text.contains("\r\n") ? "\r\n" : "\n"
        guard let present = principals.named(wanted.name) else {
            // A mistyped name would otherwise get a token that reads every app. `--expires` alone
            // is enough only where everybody reads every app.
            guard new.hasRights || (wanted.expires != nil && !principals.deniesApps) else {
                throw refusal(
                    "there is no table [\(wanted.name)]: check the name, or give a new one its "
                        + "rights with --write, --read or --operator")
            }
            let gap = text.isEmpty ? "" : text.last?.isNewline == true ? end : end + end
            return try ACLFile(path: path, text: text + gap + new.lines.replacing("\n", with: end))
        }
        if new.hasRights || wanted.expires != nil, present.rights != wanted.rights {
            throw refusal(
                "[\(present.name)] has other rights: edit them in the file, or leave out --write, "
                    + "--read, --operator and --expires to add only a token")
        }
        let edited = attempts(inserting: "\"\(wanted.tokens[0])\"", present, end)
            .compactMap(rewritten)
            .first { $0.principals.owner(of: Array(new.token.utf8))?.name == present.name }
        guard let edited else { throw unusualLayout(of: present.name) }
        return edited
    }

    /// The text with the digest in the first list of tokens behind the table's name, or in a new
    /// line below that name.
    private func attempts(
        inserting digest: String, _ principal: Principals.Principal, _ end: String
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
