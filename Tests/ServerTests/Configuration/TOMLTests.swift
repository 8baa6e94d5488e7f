import Testing

@testable import DiscoveryServer

@Suite struct TOMLTests {
    /// Each of these breaks an assumption of toml++.
    @Test(
        arguments: [
            ("expires = 2027-06-01 9", 1), ("[a]\nexpires = 2027-06-01T\n", 2),
            ("a = 2027-06-01 9\nb = 1", 1), ("[\u{e9}]", 1), ("[", 1), ("\n [[ .a]]", 2),
            ("\u{feff}[=]", 1), ("[\r\n]", 1), ("[\u{1}]", 1), ("a = [}", 1),
            ("a = [1, # ]\n }]", 2), ("a = [{b = 1}, {c = [}]}]", 1), ("a = [\"]\", ']', }", 1),
            ("a = 1\n\u{e9} = 2", 2), ("a = \u{416}", 1), ("a = 1 \u{e4}", 1),
        ] as [(String, Int)])
    func `a typo is an error with its line`(text: String, line: Int) {
        let complaint = Samples.complaint(about: text)
        #expect(complaint.hasPrefix("sample.toml: line \(line), column "))
        #expect(complaint.contains("not TOML"))
    }

    @Test(arguments: ["%", "[%]", "[[%]]", "a = {% = 1}", "% = 1", "% = 1\n["])
    func `a key of any depth is refused, and does not overflow the stack`(form: String) {
        let key = String(repeating: "a.", count: 100_000) + "a"
        #expect(!Samples.complaint(about: form.replacing("%", with: key)).isEmpty)
    }

    @Test func `values that nest without end are refused`() {
        let complaint = Samples.complaint(about: "a = " + String(repeating: "[", count: 100_000))
        #expect(complaint.contains("exceeded maximum nested value depth"))
    }

    @Test func `values of every kind keep their content`() throws {
        let file = try ConfigurationFile(
            path: "f",
            text: """
                \u{feff}a = [1, [true, "\u{e9}\\u0000x"], {b = 1}]\r
                [t]\r
                day = 2027-06-01\r
                deep.er = 1\r
                text = \"""\\\r
                  \u{416}\"""\r
                time = 07:32:00\r
                [u]
                """)
        #expect(file.tables == ["t", "u"])
        #expect(file.entries.map(\.path) == ["a", "t.day", "t.deep", "t.text", "t.time"])
        #expect(
            file.entries.map(\.value) == [
                .list([.integer(1), .list([.boolean(true), .string("\u{e9}\u{0}x")]), .table]),
                .day(try #require(CalendarDay("2027-06-01"))), .table, .string("\u{416}"),
                .other("time"),
            ])
    }
}
