import Testing

@testable import DiscoveryFilter

@Suite struct PatternTests {
    /// A pattern, a text that it finds, and one that it does not. As arguments of the test, their
    /// control characters would reach the log.
    private static let meanings: [(String, String, String)] = [
        ("b", "abc", "ac"), ("^a|b$", "xb", "ba"), (#"\Aa\z"#, "a", "a\n"), ("^a$", "a", "a\n"),
        ("(?m)^a$", "x\na\ny", "xa"), ("^.$", "é", "\n"), ("(?s)^.$", "\n", "e\u{301}"),
        ("^[^a]$", "\n", "a"), ("[]a-]", "]", "b"), (#"[\d-x]"#, "-", "a"), ("[α-ω]", "λ", "Λ"),
        (#"^\d\s\w\D\S\W$"#, "1 _aaé", "1\u{B}_aaé"), ("[[:punct:][:upper:]]", "~", "a1"),
        ("[[:^alpha:]]", "é", "aZ"), (#"\bweb\b"#, "a-web.1", "a_web"), (#"a\B"#, "ab", "aé"),
        ("^a{2}$", "aa", "aaa"), ("^a{2,}$", "aaa", "a"), ("^(ab){1,2}?$", "abab", "ababab"),
        ("^a{0}b", "b", "ab"), ("a{,2}", "a{,2}", "aa"), ("a{01}", "a{01}", "a"),
        ("^(a*)*$", "aa", "ab"), ("^(|a)+$", "", "b"), ("(?P<x>a)(?<y>b)(?:c)", "abc", "ab"),
        ("(?U)^a+?b$", "aab", "b"), (#"^\Q.*\E+$"#, ".**", "a*"),
        (#"\x61\x{e9}\141\t\.\0"#, "aéa\t.\0", "aéa\tx\0"),
        ("(?i)WÉb", "wéB", "web"), ("a(?i:b)c", "aBc", "aBC"), ("((?i)a|b)c", "Bc", "BC"),
        ("(?i)a(?-i)b", "Ab", "AB"), ("(?i)k", "\u{212A}", "x"), ("(?i)\u{212A}", "k", "x"),
        ("(?i)ς", "Σ", "s"), ("(?i)i", "I", "ıİ"), ("(?i)[^k]", "x", "kK\u{212A}"),
        ("(?i)[[:^lower:]]", "1", "aAſ"),
    ]

    @Test func `patterns have the meaning of RE2`() throws {
        for (text, hit, miss) in Self.meanings {
            let pattern = try Pattern(text, instructionsMax: Filter.instructionsMax)
            var steps = 0
            #expect(pattern.occurs(in: hit, steps: &steps), "\(text)")
            #expect(!pattern.occurs(in: miss, steps: &steps), "\(text)")
        }
    }

    @Test(arguments: [
        ("(a", #"expected ")""#), ("a)", "closes no group"), ("[a", #"expected "]""#),
        ("[]", #"expected "]""#), ("[b-a]", "rising order"), ("[[:word2:]]", "POSIX"),
        ("*a", "to repeat"), ("a**", "to repeat"), ("a{2}{3}", "to repeat"), ("(?i)+", "to repeat"),
        ("a{2,1}", "rising order"), ("a{1001}", "at most 1000"),
        ("a{99999999999999999999}", "at most 1000"), (#"(a)\1"#, "backreferences"),
        ("(?=a)", "lookahead"), ("(?<!a)", "lookbehind"), (#"\pL"#, "Unicode classes"),
        (#"\Z"#, "an escape"), (#"a\"#, "an escape"), (#"\x{110000}"#, "an escape"),
        (#"[\b]"#, "an escape"), ("(?x)", "flags"), ("(?i-)", "flags"), ("(?P<>a)", "name"),
    ])
    func `an error names what is wrong`(_ text: String, _ words: String) throws {
        let message = try #require(Sample.refusal("ID matches `\(text)`"))
        #expect(message.contains(words))
    }
}
