import TestSupport
import Testing

@testable import DiscoveryServer

@Suite struct ACLFileTests {
    private static let old = "\"\(TokenDigest(of: Array("old".utf8)))\""

    private func add(to text: String, write: [String] = []) throws -> (String, Principals, String) {
        let made = try NewToken(for: "shop", write: write)
        let result = try file(text).adding(made)
        return (result.text, result.principals, made.token)
    }

    private func file(_ text: String) throws -> ACLFile { try ACLFile(path: "acl", text: text) }

    private func warnings(_ text: String, adding token: NewToken) throws -> String {
        try file(text).adding(token).warnings(since: try file(text)).joined()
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

    @Test(arguments: [nil, "2099-01-01"])
    func `a mistyped name gets no token that reads every app`(expires: String?) throws {
        let text = "[shopp]\nread = [\"dev/a\"]\n"
        #expect(throws: ConfigurationProblems.self) {
            try file(text).adding(try NewToken(for: "shop", write: [], expires: expires))
        }
        let writer = try NewToken(for: "shop", write: ["dev/a"], expires: expires)
        #expect(try warnings(text, adding: writer).contains("[shop] is a new table"))
    }

    @Test(
        arguments: [
            "", "[pay]\n", "[pay]\nread = []\n", "[others]\nwrite = [\"dev/*\"]\n",
            "[others]\nread = [\"*\"]\n", "[Others]\nread = [\"dev/*\"]\n",
        ], [[], ["*"], ["dev/*"]] as [[String]])
    func `a warning names clients without a token exactly if they lose a right`(
        text: String, read: [String]
    ) throws {
        let token = try NewToken(for: "devs", write: ["dev/a"], read: read)
        let readable = try [file(text), file(text).adding(token)].map {
            $0.principals.principal(Credentials(remote: "127.0.0.1"), at: 0).readable
        }
        let isWarned = try warnings(text, adding: token).contains("without a token")
        #expect(isWarned == (readable[0] != readable[1]))
        #expect(isWarned == (read == ["dev/*"] && !text.contains("read")))
    }

    @Test func `nodes notice that only one of them lets others read every app`() throws {
        let text = "[pay]\nread = []\n[others]\n"
        #expect(try file(text).principals.meaning != file(text + "read = ['*']").principals.meaning)
    }

    @Test(
        arguments: [
            ("[OLD]", "[]"), ("[NEW, OLD]", "[NEW]"), ("[OLD, NEW]", "[NEW]"),
            ("[OLD , NEW, OLD]", "[NEW]"), ("[ OLD\n, NEW ]", "[ NEW ]"),
            ("[\r\n  OLD, # Zoë's\r\n  NEW,\r\n]", "[\r\n  # Zoë's\r\n  NEW,\r\n]"),
        ], [old, old.uppercased(), old.replacing("\"", with: "'")])
    func `a revoked token leaves its list, and all else stays`(
        lists: (before: String, after: String), spelling: String
    ) throws {
        let texts = [lists.before, lists.after].map {
            "[ann]\ntokens = \($0)\noperator = true\nread = []\n"
                .replacing("NEW", with: "'\(TokenDigest(of: [1]))'")
                .replacing("OLD", with: spelling)
        }
        let id = TokenDigest(of: Array("old".utf8)).id
        #expect(try file(texts[0]).revoking(.id(id), of: "Ann").file.text == texts[1])
    }

    @Test func `of several tokens, only those that were chosen are revoked`() throws {
        let both = try file("[shop]\ntokens = [\(Self.old)]\n")
            .adding(try NewToken(for: "shop", write: []))
        #expect(try both.revoking(.all, of: "shop").file.entries.isEmpty)
        let rest = try both.revoking(.allButNewest, of: "shop").file
        #expect(rest.entries.count == 1 && rest.principals.owner(of: Array("old".utf8)) == nil)
        #expect(throws: ConfigurationProblems.self) { try both.revoking(.only, of: "shop") }
        #expect(throws: ConfigurationProblems.self) { try both.revoking(.id(""), of: "shop") }
        #expect(throws: ConfigurationProblems.self) { try both.revoking(.all, of: "shopp") }
    }

    @Test func `no beginning of a file opens an app or prolongs a token`() throws {
        let text = """
            # Teams
            [shop]
            tokens = [\(Self.old)]
            read = ["dev/a"]
            expires = 2099-01-01
            [pay]
            write = ["dev/b"]

            """
        let folder = try TemporaryFolder()
        var settings = AuthSettings()
        (settings.mode, settings.file) = (.enforce, folder.path(of: "acl"))
        try folder.write("acl", text)
        let whole = try Rights.read(settings).value
        func taken(_ text: Substring) throws -> Principals? {
            try folder.write("acl", String(text))
            do {
                return try Rights.read(settings, replacing: whole).value.principals
            } catch {
                return nil
            }
        }
        let beginnings = try (0..<text.count).compactMap { try taken(text.prefix($0)) }
        #expect(beginnings.contains { $0.named("pay") == nil })
        for principals in beginnings {
            #expect(principals.named("shop")?.rights == whole.principals?.named("shop")?.rights)
        }
        #expect(try taken("\n") == nil && taken("# Nobody\n")?.all.isEmpty == true)
    }
}
