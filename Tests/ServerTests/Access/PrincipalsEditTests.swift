import Testing

@testable import DiscoveryServer

@Suite struct PrincipalsEditTests {
    private static let old = "\"\(TokenDigest(of: Array("old".utf8)))\""

    private func add(to text: String, write: [String] = []) throws -> (String, Principals, String) {
        let made = try Server.makeToken(for: "shop", write: write)
        let result = try Server.add(made, hasRights: !write.isEmpty, to: text, path: "acl")
        return (
            result, try Principals(try ConfigurationFile(path: "acl", text: result)), made.token
        )
    }

    @Test(
        arguments: [
            "[shop]\ntokens = [\(old)]\nwrite = [\"dev/a\"]",
            "# tokens = [\r\n[ shop ] # team\r\nwrite = [\"dev/a\"]\r\n"
                + "tokens=[\r\n  \(old), # Ann\r\n]\r\n",
            "[shop]\naddresses = [\"10.0.0.1\"]\nwrite = [\"dev/a\"]\n[pay]\ntokens = [\(old)]\n",
            "[shop]\ntokens = []\nwrite = [\"dev/a\"]\n[pay]\ntokens = [\(old)]\n",
        ], [[], ["dev/a"]] as [[String]])
    func `a token joins its table, and all else stays`(text: String, write: [String]) throws {
        let (result, principals, token) = try add(to: text, write: write)
        let owner = try #require(principals.owner(of: Array(token.utf8)))
        #expect(owner.name == "shop" && owner.write.map(\.description) == ["dev/a"])
        #expect(principals.owner(of: Array("old".utf8)) != nil)
        #expect(result.difference(from: text).removals.isEmpty)
    }

    @Test(arguments: ["", "[pay]\ntokens = [\(old)]", "[pay]\r\ntokens = [\(old)]\r\n"])
    func `a new name gets a new table`(text: String) throws {
        let (result, principals, token) = try add(to: text, write: ["dev/a"])
        #expect(principals.owner(of: Array(token.utf8))?.name == "shop")
        #expect(result.utf8.starts(with: text.utf8))
        #expect(!text.contains("\r\n") || !result.contains { $0 == "\n" })
    }

    @Test(arguments: ["[shop]\nwrite = [\"dev/b\"]\n", "[pay]\n[pay]\n"])
    func `other rights and a broken file are refused`(text: String) {
        #expect(throws: ConfigurationProblems.self) { try add(to: text, write: ["dev/a"]) }
    }

    @Test func `a mistyped name gets no token that reads every app`() {
        #expect(throws: ConfigurationProblems.self) {
            try add(to: "[shopp]\nread = [\"dev/a\"]\n", write: [])
        }
    }
}
