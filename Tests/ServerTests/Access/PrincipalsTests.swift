import DiscoveryCore
import Testing

@testable import DiscoveryServer

/// The file that says which callers may write which apps.
@Suite struct PrincipalsTests {
    private let digest = TokenDigest(of: Array("right".utf8)).description

    private func read(_ text: String) throws -> Principals {
        try Principals(try ConfigurationFile(path: "auth.toml", text: text))
    }

    private func app(_ env: String, _ appid: String) throws -> AppKey {
        try #require(AppKey(env: Array(env.utf8), appid: Array(appid.utf8)))
    }

    @Test func `a caller is known by its token, then by its address, then is one of the others`()
        throws
    {
        let principals = try read(
            """
            [shop]
            tokens = ["\(digest)"]
            [office]
            addresses = ["10.2.0.0/16"]
            [all]
            addresses = ["10.2.3.0/24"]
            [Others]
            write = ["dev/*"]
            """)
        func name(_ token: String?, _ remote: String) -> String {
            let caller = Credentials(token: token.map { Array($0.utf8) }, remote: remote)
            return principals.principal(caller, at: 0).name
        }
        #expect(name("right", "10.2.0.1") == "shop")
        #expect(name("wrong", "10.2.0.1") == "office")
        #expect(name(nil, "10.2.0.1") == "office")
        #expect(name(nil, "10.2.3.4") == "all and office")
        #expect(name("wrong", "10.3.0.1") == "Others")
        #expect(name(nil, "") == "Others")
        #expect(
            principals.principal(Credentials(remote: ""), at: 0).write.map(\.description) == [
                "dev/*"
            ])
        #expect(Principals([]).principal(Credentials(remote: ""), at: 0).write.isEmpty)
    }

    @Test func `a certificate counts less than a token, and more than an address`() throws {
        let principals = try read(
            """
            [shop]
            tokens = ["\(digest)"]
            [pay]
            certificates = ["pay.internal"]
            [office]
            addresses = ["10.2.0.0/16"]
            """)
        func name(_ token: String?, _ certified: String) -> String {
            let caller = Credentials(
                token: token.map { Array($0.utf8) }, remote: "10.2.0.1", names: [certified])
            return principals.principal(caller, at: 0).name
        }
        #expect(name("right", "pay.internal") == "shop")
        #expect(name("wrong", "pay.internal") == "pay")
        #expect(name(nil, "other.internal") == "office")
    }

    @Test func `who may read only some apps also reads its own, and which nodes there are`() throws
    {
        let principals = try read(
            """
            [shop]
            addresses = ["10.2.0.0/16"]
            write = ["prod/shop.*"]
            read = ["prod/pay.*"]
            [office]
            addresses = ["10.2.3.0/24"]
            [others]
            read = []
            """)
        func mayRead(_ remote: String, _ env: String, _ appid: String) throws -> Bool {
            principals.principal(Credentials(remote: remote), at: 0).mayRead(try app(env, appid))
        }
        #expect(principals.deniesApps)
        #expect(try mayRead("10.2.0.1", "prod", "pay.api"))
        #expect(try mayRead("10.2.0.1", "prod", "shop.api"))
        #expect(try !mayRead("10.2.0.1", "dev", "pay.api"))
        #expect(try mayRead("10.2.3.1", "dev", "pay.api"), "one of its tables has no limit")
        #expect(try !mayRead("10.3.0.1", "prod", "pay.api"))
        #expect(try mayRead("10.3.0.1", "prod", "infra.discovery"))
        #expect(try !read("[shop]\nwrite = []\n").deniesApps)
    }

    @Test func `who leaves out its token does not read more than with it`() throws {
        let principals = try read(
            """
            [shop]
            tokens = ["\(digest)"]
            read = ["prod/pay"]
            [others]
            write = ["dev/*"]
            """
        )
        let stranger = principals.principal(Credentials(remote: "10.2.0.1"), at: 0)
        #expect(!stranger.mayRead(try app("prod", "shop")))
        #expect(stranger.mayRead(try app("dev", "shop")))
    }

    @Test func `a table that has ended counts as deleted`() throws {
        let principals = try read(
            """
            [shop]
            tokens = ["\(digest)"]
            write = ["prod/shop"]
            expires = 1970-01-03
            [pay]
            expires = 1970-02-01
            [office]
            addresses = ["10.2.0.0/16"]
            write = ["dev/office"]
            [temp]
            addresses = ["10.2.3.4"]
            write = ["dev/temp"]
            expires = 1970-01-03
            [others]
            write = ["dev/*"]
            expires = 1970-02-01
            """)
        let day = 86_400
        func shop(at now: Int) -> Principals.Principal {
            principals.principal(Credentials(token: Array("right".utf8), remote: ""), at: now)
        }
        #expect(try shop(at: 2 * day - 1).mayWrite(app("prod", "shop").packed))
        let ended = shop(at: 2 * day)
        #expect(ended.name == "others (the rights of shop have ended)")
        #expect(ended.write.map(\.description) == ["dev/*"])
        func office(at now: Int) -> [String] {
            principals.principal(Credentials(remote: "10.2.3.4"), at: now).write.map(\.description)
        }
        #expect(office(at: 0) == ["dev/office", "dev/temp"])
        #expect(office(at: 2 * day) == ["dev/office"], "and nothing of the others")
        let late = principals.principal(Credentials(remote: ""), at: 40 * day)
        #expect(late.write.isEmpty, "the table of the others ends too")
        #expect(principals.nextEnd(after: 0)?.description == "1970-01-03")
        #expect(principals.nextEnd(after: 2 * day)?.description == "1970-02-01")
        #expect(principals.nextEnd(after: 31 * day) == nil)
    }

    @Test(arguments: ["2027-06-31", "2027-13-01", "2027-00-01", "2027-6", "1969-12-31", "soon"])
    func `what is no day is refused`(_ text: String) {
        #expect(CalendarDay(text) == nil)
        let problems = #expect(throws: ConfigurationProblems.self) {
            try NewToken(for: "shop", write: [], expires: text)
        }
        #expect(problems?.description.contains("a valid date") == true)
    }

    @Test(arguments: [
        ("prod/shop.api", "prod", "shop.api", true), ("prod/shop.api", "prod", "shop.api2", false),
        ("prod/shop.*", "prod", "shop.api", true), ("prod/shop.*", "prod", "shop", false),
        ("prod/shop.*", "dev", "shop.api", false), ("prod/*", "prod", "anything", true),
        ("prod/*", "prod2", "anything", false), ("bench-*/*", "bench-1f", "app-0", true),
        ("bench-*/*", "bench", "app-0", false), ("bench-*/*", "prod", "bench-1f", false),
    ])
    func `a right is about one app, or about all whose name begins so`(
        _ row: (pattern: String, env: String, appid: String, matches: Bool)
    ) throws {
        let pattern = try #require(AppPattern(row.pattern))
        let key = try app(row.env, row.appid).packed
        let matches = pattern.matches(key.span)
        #expect(matches == row.matches)
    }

    @Test(arguments: [
        "", "*", "shop", "prod/", "/shop", "prod/sh*p", "prod/**", "p*/shop", "a/b c", "p*/*",
    ])
    func `other patterns are refused`(_ pattern: String) { #expect(AppPattern(pattern) == nil) }

    @Test(arguments: [
        ("[a]\ntokens = [\"secret\"]\n", "a.tokens"), ("[a]\nwrite = [\"shop\"]\n", "a.write"),
        ("[a]\nwrites = []\n", "did you mean a.write?"), ("write = []\n", "write"),
        ("[a]\naddresses = [\"host\"]\n", "a.addresses"), ("[a", "line 1"),
    ])
    func `a mistake in the file is named`(_ row: (text: String, part: String)) {
        let problems = #expect(throws: ConfigurationProblems.self) { try read(row.text) }
        #expect(problems?.description.contains(row.part) == true, "\(problems as Any)")
    }

    @Test(arguments: [#"["TOKEN"]"#, #""TOKEN""#, #"[["TOKEN"]]"#, "[TOKEN]"])
    func `a token that is pasted instead of its hash is not repeated`(_ value: String) {
        let token = String(repeating: "6b0c5e0f", count: 8)
        let problems = #expect(throws: ConfigurationProblems.self) {
            try read("[a]\ntokens = \(value.replacing("TOKEN", with: token))\n")
        }
        #expect(problems?.description.contains("6b0c5e0f") == false)
    }

    @Test func `a digest is read as it is written`() {
        #expect(TokenDigest(digest)?.description == digest)
        #expect(TokenDigest("sha256:12") == nil)
        #expect(TokenDigest(digest + "0") == nil)
        #expect(TokenDigest(String(repeating: "0", count: 71)) == nil)
        // The first example of FIPS 180-4.
        #expect(
            TokenDigest(of: Array("abc".utf8)).description
                == "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad")
    }

    @Test(
        arguments: [
            ("Bearer abc", "abc"), ("bearer abc", "abc"), ("Basic eDphYmM=", "abc"),
            ("Basic eDphYjpj", "ab:c"), ("Basic eA==", nil), ("Basic ?", nil), ("abc", nil),
            ("", nil), ("Basic eDphYmM", "abc"),
            ("Digest abc", nil), ("Basic ", nil),
        ] as [(String, String?)])
    func `a token comes as bearer or as password`(_ row: (header: String, token: String?)) {
        let token = Token.read(authorization: Array(row.header.utf8))
        #expect(token == row.token.map { Array($0.utf8) })
    }

    /// Defect: only one of the tables counted, and nobody was told.
    @Test func `two tables with the same token are refused`() throws {
        let lines = try NewToken(for: "a", write: ["dev/*"]).lines
        #expect(throws: Never.self) { try read(lines) }
        let problems = #expect(throws: ConfigurationProblems.self) {
            try read(lines + lines.replacing("[a]", with: "[b]"))
        }
        #expect(problems?.description.contains("a token that [a] has too") == true)
    }

    @Test func `a new token and its lines fit together`() throws {
        let made = try NewToken(
            for: "shop-team", write: ["prod/shop.*"], read: ["prod/*"], expires: "2027-06-01")
        let (token, lines) = (made.token, made.lines)
        #expect(token.utf8.count == 64)
        let principal = try read(lines).principal(
            Credentials(token: Array(token.utf8), remote: ""), at: 0)
        #expect(principal.name == "shop-team" && principal.expires?.start == 1_811_808_000)
        #expect(principal.mayWrite(try app("prod", "shop.api").packed))
        #expect(principal.mayRead(try app("prod", "pay")))
        #expect(!principal.mayRead(try app("dev", "pay")))
        #expect(throws: ConfigurationProblems.self) {
            try NewToken(for: "shop-team", write: ["shop"])
        }
        let problems = #expect(throws: ConfigurationProblems.self) {
            try NewToken(for: "shop.api", write: ["prod/*"])
        }
        #expect(problems?.description.contains("must be letters, digits") == true)
    }
}
