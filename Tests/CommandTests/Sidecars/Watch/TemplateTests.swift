import DiscoveryWire
import Testing

@testable import DiscoveryCommands

/// `discovery watch --template`, without a registry.
@Suite struct TemplateTests {
    private func row(
        _ address: String, metadata: String = "{}", scheme: String = "http", weight: Int64 = 10
    ) throws -> Template.Row? {
        let json =
            #"{"zone":"sh001","hostname":"h1","version":"v1","addrs":["\#(address)"],"#
            + #""metadata":\#(metadata)}"#
        return Template.Row(
            app: "a", try API.Instance(partial: json), weight: weight,
            scheme: scheme)
    }

    private func filled(
        _ text: String, _ rows: [Template.Row?], isRaw: Bool = false
    ) -> (text: String, leftOut: [String], isEmpty: Bool) {
        let template = Template(text, apps: ["a"])
        let filled = template.filled("a", with: rows.compactMap { $0 }, isRaw: isRaw)
        return (template.text { _ in filled }, filled.leftOut, filled.isEmpty)
    }

    @Test func `an address without a scheme serves any scheme`() throws {
        let row = try #require(try row("10.0.0.1:81", scheme: "grpc"))
        #expect(row.words["host"] == "10.0.0.1" && row.words["port"] == "81")
        #expect(try self.row("10.0.0.1") == nil)
    }

    @Test func `words are those of the first address with the scheme`() throws {
        let row = try #require(try row("http://10.0.0.1:80/x?y", weight: 7))
        #expect(row.words["host"] == "10.0.0.1" && row.words["port"] == "80")
        #expect(row.words["weight"] == "7" && row.words["version"] == "v1")
        #expect(try self.row("grpc://10.0.0.1:80") == nil)
        for address in ["http://u@h", "http://h:0", "http://:80", "http://0.0.0.0:80"] {
            #expect(try self.row(address) == nil, "\(address)")
        }
        #expect(try self.row("grpc://10.0.0.1:80", scheme: "grpc") != nil)
    }

    @Test func `an IPv6 host keeps its brackets`() throws {
        #expect(try row("http://[::1]:80")?.words["host"] == "[::1]")
        #expect(try row("http://[fe80::1%25eth0]:80") == nil)
    }

    @Test func `a part stands for each instance, blanks in words count nothing`() throws {
        let rows = [try row("http://h:1"), try row("http://h:2")]
        let text = "x\n  {{ each a }}\n{{host}}:{{ port }};\n{{ end }}\ny"
        #expect(filled(text, rows).text == "x\nh:1;\nh:2;\ny")
        #expect(
            filled(text.split(separator: "\n").joined(separator: "\r\n"), rows).text
                == "x\nh:1;\nh:2;\ny")
    }

    @Test func `an app may have several lists, also one without lines`() throws {
        let text =
            "{{each a}}\n{{port}}\n{{end}}\n{{each a}}\n{{end}}\n-\n{{each a}}\n{{host}}\n{{end}}"
        #expect(filled(text, [try row("http://h:1")]).text == "1\n-\nh")
    }

    @Test func `what a provider chose does not write the file`() throws {
        let evil = try row(
            "http://h:1", metadata: #"{"note":"x; } server { listen 1; "}"#)
        let good = try row("http://h:2", metadata: #"{"note":"ok"}"#)
        let text = "{{each a}}\n{{port}} {{meta note}}\n{{end}}"
        let found = filled(text, [evil, good])
        #expect(found.text == "2 ok")
        #expect(
            found.leftOut == [
                "a h1: {{meta note}} has forbidden characters: x; } server { listen 1; "
            ])
        #expect(filled(text, [evil], isRaw: true).text == "1 x; } server { listen 1; ")
        // Words that are not used may hold anything.
        #expect(filled("{{each a}}\n{{port}}\n{{end}}", [evil]).text == "1")
    }

    @Test func `what a provider left out does not spoil the file`() throws {
        let text = "{{each a}}\n{{port}} weight={{meta w}};\n{{end}}"
        let rows = [try row("http://h:1"), try row("http://h:2", metadata: #"{"w":"3"}"#)]
        let found = filled(text, rows)
        #expect(found.text == "2 weight=3;")
        #expect(found.leftOut == ["a h1: {{meta w}} is empty"])
        #expect(filled(text, rows, isRaw: true).text == "1 weight=;\n2 weight=3;")
    }

    @Test func `a part that would be empty gets one row whose address refuses`() {
        let found = filled("{{each a}}\n{{scheme}}://{{host}}:{{port}} {{meta w}}\n{{end}}", [])
        #expect(found.text == "http://127.0.0.1:1 1" && found.isEmpty)
    }

    @Test func `only a host name that the template writes needs a look-up`() throws {
        #expect(try row("http://db:80")?.hostName == "db")
        #expect(try row("http://[::1]:80")?.hostName == nil)
        let text = "{{each a}}\n{{host}}\n{{end}}\n{{each b}}\n{{hostname}}\n{{end}}"
        let template = Template(text, apps: ["a", "b"])
        #expect(template.writesHosts(of: "a") && !template.writesHosts(of: "b"))
    }

    @Test(arguments: [
        (
            "{{each other}}\n{{end}}",
            "line 1: {{each other}} names an app that is not watched; add it to the command"
        ),
        ("x\n{{end}}", "line 2: {{end}} has no {{each APPID}} before it"),
        ("{{each a}}", "line 1: {{each a}} has no {{end}} after it"),
        ("{{port}}", "line 1: {{port}} must be between {{each APPID}} and {{end}}"),
        (
            "{{each a}}\n{{each a}}\n{{end}}",
            "line 2: {{each a}} has no {{end}} before {{each a}}"
        ),
        (
            "{{each a}}\n{{hots}}\n{{end}}",
            "line 2: {{hots}} is unknown; use appid, zone, hostname, version, scheme, host, port, "
                + "weight, index, meta KEY or end"
        ),
        ("{{each a}} {{host}} {{end}}", "line 1: {{each a}} must be alone on its line"),
        ("{{range a}}", "line 1: {{range a}} is unknown; a list begins with {{each APPID}}"),
        ("{{each}}", "line 1: {{each}} needs an app, as in {{each APPID}}"),
        ("{{each a}\n{{host}}", "line 1: {{each has no }} behind it"),
        ("{{each a}}\n{{host}:{{port}}", "line 2: {{host has no }} behind it"),
        ("{{ each \t a }}\n{{ meta x\n{{end}}", "line 2: {{meta has no }} behind it"),
        ("{{each a}}\n{{end}", "line 2: {{end has no }} behind it"),
    ])
    func `what is wrong in a template is said with its line`(
        _ text: String, _ problem: String
    ) {
        #expect(Template(text, apps: ["a"]).problem == problem)
    }

    @Test func `a table hides nothing and moves no cursor`() {
        var table = TextTable("A", "B")
        table.add("x\u{1B}[2J\n", "y")
        table.add("longer than that", "z")
        #expect(
            table.lines == [
                "A                 B", "x?[2J?            y", "longer than that  z",
            ])
    }

    @Test(arguments: [("a=b", "a", "b"), ("a=", "a", ""), ("a=b=c", "a", "b=c")])
    func `a pair is split at its first sign`(_ text: String, _ key: String, _ value: String) {
        let pair = Pair(argument: text)
        #expect(pair?.key == key && pair?.value == value)
    }

    @Test func `what is no pair is none`() {
        #expect(Pair(argument: "=b") == nil && Pair(argument: "a") == nil)
    }
}
