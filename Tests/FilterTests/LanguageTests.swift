import DiscoveryFilter
import Testing

@Suite struct LanguageTests {
    private func check(true accepted: [String], false rejected: [String]) throws {
        for text in accepted { #expect(try Sample.matches(text), "\(text)") }
        for text in rejected { #expect(try !Sample.matches(text), "\(text)") }
    }

    @Test func `operators compare texts, lists and maps`() throws {
        try check(
            true: [
                #"ID == "web-1""#, "ID!=web", "eb in ID", #""" in ID"#, "ID contains web",
                "ID not contains x", "v1.2 in Tags", "v1 not in Tags", "env in Meta",
                "Meta not contains prod", "8 in Ports", "-1 in Ports", "Tags is not empty",
                "Meta.blank is empty", "Meta is not nil", "ID matches `^w.b-\\d$`",
                "ID not matches x", "\tID\r\nis  not\nempty ", "",
            ],
            false: ["ID == web", "prod in Meta", "80 in Ports", "Meta is empty", "ID matches B"])
    }

    @Test func `not binds before and, and that before or`() throws {
        try check(
            true: [
                "Port == 80 or Port == 1 and Port == 2", "not Port == 80 or Port == 80",
                "not not Port == 80", "not(Port == 1)", "((Port == 80))",
            ],
            false: ["(Port == 80 or Port == 1) and Port == 2", "not Port == 1 and Port == 2"])
    }

    @Test func `selectors are dotted, bracketed or JSON pointers`() throws {
        try check(
            true: [
                "Meta.env == prod", #"Meta[ "env" ] == prod"#, "Addresses[`lan`].Port == 81",
                #""/Addresses/lan/Host" == h"#, #"metrics in "/Meta/a~1b~0""#, "Meta.7 == 1.50",
                "Tags.1 == all", #"Checks["1"].Status == critical"#,
            ], false: ["Tags.0 == all", "Meta.Env == prod"])
    }

    @Test func `values take the type of their field`() throws {
        try check(
            true: [
                #"Port == "80""#, #"Port == "0x50""#, #"Port == "0120""#, #"Port == "+8_0""#,
                #"Port == "0b1010000""#, "Native == true", "Native == T", "Native == 1",
                "Native != `False`", "a/b in Tags", #"v1["2"] in Tags"#, "Meta.env == `pr\rod`",
                #"Meta.quote == "\"\\\n""#, #"Meta.env == "\x70\162\u006f\U00000064""#,
                #"Meta["a/b~"] == "/metrics""#,
            ], false: ["Meta.7 == 1.5", "Native == 0"])
    }

    @Test func `texts are compared by their bytes`() throws {
        try check(
            true: [#""é" in Meta"#, #"Meta["é"] == "\xc3\xa9""#, #""\xa9" in Meta["é"]"#],
            false: [#""e\u0301" in Meta"#, #"Meta["é"] == "e\u0301""#, #""\xff" in Meta"#])
        let filters = try ["ID == `é`", "ID == `e\u{301}`", "ID == `é`"].map {
            try Filter($0, for: Sample.type)
        }
        #expect(Set(filters).count == 2)
    }

    @Test(arguments: ["Meta.none", "Addresses.wan.Host", "Tags.9", "Checks.9.Status"])
    func `a missing key equals, contains and matches nothing`(_ key: String) throws {
        try check(
            true: ["!= ``", "not contains ``", "not matches ``", "is empty"].map { "\(key) \($0)" },
            false: ["== ``", "contains ``", "matches ``", "is not empty"].map { "\(key) \($0)" })
    }

    @Test func `a missing field is its zero value`() throws {
        try check(
            true: [
                "Proxy.Name == ``", "Proxy.Name matches `^$`", "Proxy.Port == 0", "Proxy is nil",
                "Proxy.On == false", "Proxy.Tags is empty", "Meta.none is nil",
            ], false: ["a in Proxy.Tags", "Meta.blank is nil", "Addresses.wan.Port == 0"])
    }

    @Test func `a selector through a list asks for any element`() throws {
        try check(
            true: ["Checks.Status == passing", "Checks.Status != passing", "y in Checks.Tags"],
            false: ["not Checks.Status == passing", "Checks.Status == warning"])
        #expect(try !Sample.matches("Checks.Status != passing", .null))
    }

    @Test func `loops bind elements, indices and keys`() throws {
        try check(
            true: [
                "any Tags as t { t == all }", "any Tags as i, t { i == 1 and t == all }",
                "any Meta as k { k == env }", "any Meta as _, v {v == prod}",
                "all Checks as i, _ { i != 2}", "all Proxy.Tags as t { t == a }",
                "any Checks as c { any c.Tags as c { c == y } }", "any Tags as ID { ID == all }",
                "any Checks as c { c.Status == critical and all c.Tags as t { t == z } }",
                "all Checks as c { any Tags as t { t == all and Port == 80 } }",
                "not any Tags as t { t == z } and ID contains web",
            ],
            false: [
                "all Tags as t { t == all }", "any Meta as k { k == prod }",
                "any Proxy.Tags as t { t != a }",
                "any Checks as c { any c.Tags as t { c.Status == critical } }",
                "all Checks as c { all c.Tags as t { c.Status == critical } }",
            ])
    }

    @Test func `keywords can be values`() throws {
        try check(
            true: [
                "all in Tags", "not in Tags", "any not in Tags", "not in in Tags", "ID != and",
                "not matches in Tags", "(not in Tags) and or not in Tags", "nothing not in Tags",
            ], false: ["not not in Tags", "not all in Tags"])
        // The first `not` negates the whole comparison, which shows through a list.
        #expect(try Sample.matches("not not in Checks.Tags", .null))
    }

    @Test(arguments: [
        (" ", #"at byte 2: expected a selector, a value or "(", found the end"#),
        ("ID = a", #"at byte 4: expected an operator (==, !=, is, not, in, contains, matches), "#),
        ("ID == web-1", #"at byte 10: expected "and", "or" or the end, found "-1""#),
        ("(ID == a", #"at byte 9: expected "and", "or" or ")", found the end"#),
        ("ID is full", #"at byte 7: expected "empty" or "nil", found "full""#),
        ("ID == 10.0.0.1", "at byte 7: expected a decimal number or a text in quotes"),
        ("Port == 080", "at byte 9: expected a decimal number"),
        (#"ID == "a"#, "at byte 7: expected a closing quote"),
        (#"ID matches "\d""#, "at byte 13: expected an escape"),
        (#"ID == "\400""#, "at byte 8: expected an escape"),
        (#"ID == "\ud800""#, "at byte 8: expected an escape"),
        ("Meta[a] == b", "at byte 6: expected a key in quotes"),
        ("Meta. == b", "at byte 6: expected a name or an index"),
        (#""web" == ID"#, #"at byte 1: expected a selector, found the value "web""#),
        ("Checks.state == a", #"at byte 8: unknown field "state": expected one of Status, Tags"#),
        ("ID.x == a", #"at byte 4: unknown field "x": a text has none"#),
        ("Tags.x == a", #"at byte 6: unknown field "x": expected an index"#),
        ("Tags == a", #"at byte 6: "Tags" is a list: expected in, contains"#),
        ("a in Checks", #"at byte 3: "Checks" is a list: expected a field"#),
        ("Port is empty", #"at byte 6: "Port" is an integer: expected == or !="#),
        ("ID is nil", #"at byte 4: "ID" is a text"#),
        ("Port == 8.0", #"at byte 9: expected an integer, found "8.0""#),
        ("Port == 9223372036854775808", "at byte 9: expected an integer"),
        ("Port == `8__0`", "at byte 9: expected an integer"),
        (#"Native == "y\n""#, #"at byte 11: expected a boolean, found "y?""#),
        ("ID matches `a(`", #"at byte 12: in the regular expression, at character 3: expected ")"#),
        (#"ID matches "\xff""#, "at byte 12: expected a regular expression in UTF-8"),
        ("any ID as c { c == a }", #"at byte 5: "ID" is a text: expected a list or a map"#),
        ("any Tags { t == a }", #"at byte 10: expected "as""#),
        ("any Meta as k, k { k == a }", "at byte 16: expected two different variables"),
        ("any Tags as t { t == a } or t == b", #"at byte 29: unknown field "t""#),
        ("any Checks.Tags as t { t == a }", #"at byte 5: "Checks.Tags" passes through a list"#),
    ])
    func `an error says where, and what was expected`(_ text: String, _ start: String) throws {
        let message = try #require(Sample.refusal(text))
        #expect(message.hasPrefix(start))
    }
}
