import DiscoveryCore
import DiscoveryWire
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// An export that is imported again, with instances of all protocols.
    @Suite(.serialized) struct ExportImportTests: RunsCommandLines {
        private static let texts = [
            "a", "", "a,b", " padded ", "caf\u{E9}", "e\u{301}", "<&\">", "名", "1.0",
        ]

        private let folder: TemporaryFolder
        private let service: CheckedService
        private let node: NodeProcess

        init() throws {
            (folder, service) = (try TemporaryFolder(), try CheckedService())
            node = try NodeProcess(
                NodeProcess.foreignProtocols + "[checks]\nallow = [\"127.0.0.0/8\"]\n")
        }

        private func register(_ number: Int, using random: inout SplitMix64) throws {
            func pick(_ choices: String...) -> String {
                choices.randomElement(using: &random) ?? ""
            }
            func text() -> String {
                JSONTree.text(Self.texts.randomElement(using: &random) ?? "").json
            }
            let (id, meta) = ("id\(number)", #"{"team":\#(text()),"version":\#(text())}"#)
            switch number % 3 {
            case 0:
                let declared = pick(
                    "", #","discovery.lease":"permanent""#, #","discovery.check":"ttl=1h""#,
                    #","discovery.check":"tcp://127.0.0.1:9 initial=critical""#,
                    #","count":1.50,"none":null"#)
                let fields = [
                    ("metadata", meta.dropLast() + declared + "}"), ("status", pick("1", "2")),
                    (
                        "addrs",
                        pick("tcp://db.invalid:1,db2.invalid:2", "plain", "http://a.invalid/?a=<b>")
                    ),
                    ("version", pick("", " 2 ")), ("color", pick("", "red")),
                    ("appid", pick("demo.app", " odd/app ")),
                ]
                try #require(try node.register(id, fields.map { ($0, String($1)) }).code == 0)
                if pick("drain", "") != "" { _ = try node.drain(id) }
            case 1:
                let check = pick(
                    "{}", #"{"TTL":"1h"}"#, #"{"TTL":"1h","Status":"passing"}"#,
                    #"{"HTTP":"\#(service.url)/a,b","Interval":"1h","Status":"passing","#
                        + #""Header":{"Key":["secret"]}}"#
                )
                let body =
                    #"{"Name":"web","ID":"\#(id)","Port":\#(pick("0", "\(service.port)")),"#
                    + #""Address":"\#(pick("", "127.0.0.1"))","Tags":[\#(text())],"#
                    + #""Meta":\#(meta),"Check":\#(check)}"#
                try #require(try node.agent("service/register", body).status == 200, "\(body)")
                if pick("maintain", "") != "" {
                    try node.agent("service/maintenance/\(id)?enable=true")
                }
            default:
                let more = #","metadata":\#(meta),"status":"\#(pick("UP", "DOWN", "STARTING"))""#
                try #require(
                    try node.eureka(id, app: "SHOP", port: service.port, more).status == 204)
                if case let status = pick("", "UP", "OUT_OF_SERVICE"), status != "" {
                    try node.send("PUT", "/eureka/apps/SHOP/\(id)/status?value=\(status)")
                }
            }
        }

        private func export() throws -> [API.Instance] {
            let lines = try Command.run(["export"], node).lines
            try #require(!lines.isEmpty)
            return try lines.map {
                try API.Instance(json: try JSONTree.read($0.utf8.span, "the line"))
            }
        }

        /// Returns the summary.
        private func update(with instances: [API.Instance], code: Int32 = 0) throws -> String {
            try folder.write("lines", instances.map(\.tree.json).joined(separator: "\n"))
            let output = try run("import --update \(folder.path(of: "lines"))", node, code: code)
            return String(output.split(separator: "\n").last ?? "")
        }

        private func states() throws -> [String] {
            let answer = try node.get("/discovery/search?env=dev").text
            return try API.Listing(json: try JSONTree.read(answer.utf8.span, "it")).rows.map {
                "\($0.key.hostname) \($1.causes)"
            }
        }

        @Test func `an export changes nothing, and an edit only its field`() throws {
            let seed = Seed("EXPORT_SEED")
            var random = seed.generator
            for number in 0..<90 { try register(number, using: &random) }
            try node.agent("maintenance?enable=true")
            var (expected, before) = (try export(), try states())
            #expect(
                try update(with: expected).hasPrefix("registered 0 instances; updated 0"), "\(seed)"
            )
            #expect(try export() == expected, "\(seed)")

            let edited = expected.indices.filter { !expected[$0].addrs.isEmpty }
            for index in edited {
                switch Int.random(in: 0..<3, using: &random) {
                case 0: expected[index].region = "edited"
                case 1: expected[index].version = "edited"
                default: expected[index].metadata.entries += JSONMap([("zz", "edited")]).entries
                }
            }
            #expect(try update(with: expected).contains("updated \(edited.count)"), "\(seed)")
            for (var found, wanted) in zip(try export(), expected) {
                (found.dirty, found.latest, found.renewed) = (
                    wanted.dirty, wanted.latest, wanted.renewed
                )
                #expect(found == wanted, "\(seed)")
            }
            #expect(try states() == before, "\(seed)")
            #expect(
                try update(with: expected).hasPrefix("registered 0 instances; updated 0"), "\(seed)"
            )
        }

        @Test func `an edit keeps the headers of a check, or is refused`() throws {
            let check = #"{"HTTP":"\#(service.url)/","Interval":"1s","Header":{"Key":["secret"]}}"#
            try node.agent("service/register", #"{"Name":"web","Port":1,"Check":\#(check)}"#)
            var lines = try export()
            lines[0].version = "2"
            #expect(try update(with: lines).contains("updated 1"))
            let count = service.requests.count
            #expect(eventually { service.requests.count > count + 1 })
            #expect(service.requests.allSatisfy { $0.contains("Key: secret") })
            lines[0].metadata = JSONMap(
                lines[0].metadata.entries.map {
                    ($0.name, $0.value.replacing("interval=1s", with: "interval=2s"))
                })
            #expect(try update(with: lines, code: 2).contains("has headers or a body"))
        }

        @Test func `an edit does not turn a check of localhost to another machine`() throws {
            let body = #"{"Name":"web","Port":1,"Check":{"TCP":"localhost:1","Interval":"1h"}}"#
            try #require(try node.agent("service/register", body, source: 5).status == 200)
            var lines = try export()
            lines[0].addrs.append("tcp://db.invalid:1")
            try folder.write("lines", lines[0].tree.json)
            #expect(
                try run("import --update \(folder.path(of: "lines"))", node, code: 2).contains(
                    "another machine"))
        }

        @Test func `a line that the node rewrites is updated once`() throws {
            try #require(try node.register("a").code == 0)
            var lines = try export()
            lines[0].addrs = ["tcp://a.invalid:1,b.invalid:2"]
            lines[0].metadata = JSONMap([("discovery.health", "critical: refused")])
            #expect(try update(with: lines).contains("updated 1"))
            #expect(try update(with: lines).contains("updated 0"))
        }
    }
}
