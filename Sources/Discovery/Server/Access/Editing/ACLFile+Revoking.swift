extension ACLFile {
    /// Which tokens of a principal to revoke.
    package enum Choice {
        /// Refused if the principal has several.
        case only
        case id(String)
        case allButNewest
        case all
    }

    /// The table stays, because removing a file's last `read` key would open every app. Throws if
    /// the choice names no token.
    package func revoking(_ choice: Choice, of name: String) throws(ConfigurationProblems)
        -> (file: ACLFile, ids: [String], kept: [String])
    {
        guard let principal = principals.named(name) else {
            throw refusal("there is no table [\(name)]: discovery token list shows the names")
        }
        let revoked = try tokens(of: principal, choice)
        let kept = principal.tokens.filter { !revoked.contains($0) }
        guard let edited = rewritten(as: revoked.reduce(text, Self.removing)),
            edited.principals.named(name)?.tokens == kept
        else { throw unusualLayout(of: principal.name) }
        return (edited, revoked.map(\.id), kept.map(\.id))
    }

    private func tokens(of principal: Principals.Principal, _ choice: Choice)
        throws(ConfigurationProblems) -> [TokenDigest]
    {
        let (all, table) = (principal.tokens, "[\(principal.name)]")
        let ids = all.map(\.id).joined(separator: ", ")
        if all.isEmpty { throw refusal("\(table) has no token") }
        switch choice {
        case .only where all.count > 1:
            throw refusal("\(table) has the tokens \(ids): give an ID, --old or --all")
        case .only, .all: return all
        case .allButNewest:
            if all.count == 1 { throw refusal("\(table) has only one token") }
            return Array(all.dropFirst())
        case .id(let id):
            let found = all.filter { $0.id == id.lowercased() }
            if found.isEmpty { throw refusal("\(table) has no token with that ID, only \(ids)") }
            return found
        }
    }

    /// Takes the hash out with its quotes and its comma.
    private static func removing(from text: String, _ digest: TokenDigest) -> String {
        var bytes = Array(text.utf8)
        let spellings = text.split { "\"'".contains($0) }
            .filter { TokenDigest(String($0)) == digest }
        for quoted in spellings.flatMap({ ["\"\($0)\"", "'\($0)'"] }) {
            guard let item = bytes.firstRange(of: quoted.utf8) else { continue }
            var (head, tail) = (bytes[..<item.lowerBound], bytes[item.upperBound...])
            let next = tail.drop(while: " \t\r\n".utf8.contains)
            if next.first == UInt8(ascii: ",") {
                tail = next.dropFirst().drop { $0 == UInt8(ascii: " ") }
            } else if head.suffix(2).elementsEqual(", ".utf8) {
                head.removeLast(2)
            }
            bytes = Array(head + tail)
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
