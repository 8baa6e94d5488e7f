import DiscoveryBilibiliNodes
import DiscoveryCore
import DiscoveryHTTP
import Testing

@testable import DiscoveryServer

@Suite struct ClusterConfigurationTests {
    static let addressRanges =
        "a list of IP addresses and ranges, like [\"10.0.0.1\", \"10.1.0.0/16\", "
        + "\"2001:db8::/32\"], where a range begins with its first address, at most 256 of them"
    static let token = "a text of at most 255 visible ASCII characters, other than \"(set)\""

    private static func file(_ lines: String) -> String { "\(Samples.least)[cluster]\n\(lines)" }

    @Test func `the callers that are nodes are known by a token or an address`() throws {
        let text = Self.file(
            """
            token = "0123456789abcdef"
            allow = ["10.0.0.1", "10.1.0.0/16", "2001:DB8::/32", "10.0.0.1", "::ffff:10.0.0.1"]
            """)
        let nodes = try Samples.load(text).configuration.admission
        #expect(nodes.token == "0123456789abcdef")
        #expect(nodes.allow.map(\.description) == ["10.0.0.1", "10.1.0.0/16", "2001:db8::/32"])
    }

    @Test func `the node is told all of it`() throws {
        let text =
            "nodes = [\"10.0.0.1:7171\", \"[2001:db8::1]:7171\"]\nzones.z3 = [\"node3:1\"]\n"
            + "zones.z2 = [\"10.2.0.1:1\", \"10.2.0.2:2\"]\n"
            + Self.file(
                """
                compare_seconds = 11
                fetch_all_seconds = 301
                acknowledgement_milliseconds = 101
                outbox_max = 100001
                join_seconds = 16
                """)
        let configuration = try Samples.load(text).configuration
        let settings = configuration.node.cluster
        #expect(
            settings.configured == [
                ClusterSettings.ConfiguredNode(address: "10.0.0.1:7171", zone: "z1"),
                ClusterSettings.ConfiguredNode(address: "[2001:db8::1]:7171", zone: "z1"),
                ClusterSettings.ConfiguredNode(address: "10.2.0.1:1", zone: "z2"),
                ClusterSettings.ConfiguredNode(address: "10.2.0.2:2", zone: "z2"),
                ClusterSettings.ConfiguredNode(address: "node3:1", zone: "z3"),
            ])
        #expect(settings.comparisonInterval == 11 * TimeSpan.second)
        #expect(settings.acknowledgementWait == 101 * TimeSpan.millisecond)
        #expect(settings.outboxMax == 100_001)
        #expect(settings.joinTimeout == 16 * TimeSpan.second)
        #expect(configuration.bilibiliNodes.fetchAllInterval == 301 * TimeSpan.second)
    }

    @Test func `room is left for all configured nodes`() {
        #expect(Configuration.seedsMax <= ClusterSettings().nodesMax)
    }

    @Test(arguments: [("40s", 40_000, 2000), ("5s", 5000, 2000), ("100ms", 100, 100)])
    func `no request takes longer than httpClient.timeout`(_ row: (String, Int64, Int64)) throws {
        let text = Samples.least + "[httpClient]\ntimeout = \"\(row.0)\""
        let configuration = try Samples.load(text).configuration
        let settings = configuration.node.cluster
        #expect(settings.callDurationMax == row.1 * TimeSpan.millisecond)
        #expect(settings.callTimeout == row.2 * TimeSpan.millisecond)
        let whole = ["40s": 40_000, "5s": 5000, "100ms": 100][row.0, default: 0]
        #expect(configuration.bilibiliNodes.fetchAllTimeout == whole * TimeSpan.millisecond)
        #expect(configuration.bilibiliNodes.callTimeout == row.2 * TimeSpan.millisecond)
    }

    @Test(arguments: [
        "\"hunter 2\"", "\"hunter2\\n\"", "\"hunter2ü\"", "\"(set)\"",
        "\"hunter2" + String(repeating: "x", count: 249) + "\"", "[\"hunter2\"]", "20260102",
    ])
    func `a token that is not allowed is not shown either`(_ value: String) {
        #expect(
            Samples.complaint(about: Self.file("token = \(value)"))
                == "sample.toml: cluster.token is a value that is not shown; it must be "
                + Self.token)
    }

    @Test func `a token is never printed`() throws {
        let text = Self.file("token = \"0123456789abcdef\"")
        let loaded = try Samples.load(text)
        #expect(loaded.effective.contains { $0.description == "cluster.token = \"(set)\"" })
        #expect(!loaded.effective.contains { $0.value.contains("0123456789abcdef") })
        #expect(!loaded.configuration.advice.contains { $0.contains("0123456789abcdef") })
        let environment = ["DISCOVERY_TOKEN": "hunter 2"]
        #expect(
            Samples.complaint(about: Samples.least, environment: environment)
                == "the environment: DISCOVERY_TOKEN is a value that is not shown; it must be "
                + Self.token)
        let none = try Samples.load(Samples.least).effective
        #expect(none.contains { $0.description == "cluster.token = \"\"" })
    }

    @Test(arguments: [
        ("\"10.0.0.1\"", ["\"10.0.0.1\""]),
        ("[\"10.0.0.1\", \"10.0.0.0/33\", 7, \"node2\"]", ["\"10.0.0.0/33\"", "7", "\"node2\""]),
        ("[\"10.0.0.1/8\"]", ["\"10.0.0.1/8\""]),
        ("[\"10.0.0.1:7171\"]", ["\"10.0.0.1:7171\""]),
        ("[[\"10.0.0.1\"]]", ["[\"10.0.0.1\"]"]),
    ])
    func `each address that is none is named`(_ row: (value: String, found: [String])) {
        let complaints = row.found.map {
            "sample.toml: cluster.allow is \($0); it must be \(Self.addressRanges)"
        }
        #expect(
            Samples.complaint(about: Self.file("allow = \(row.value)"))
                == complaints.joined(separator: "\n"))
    }

    @Test func `too many addresses are refused`() {
        let ranges = (0...256).map { "\"10.\($0 / 2).0.\($0 % 2)\"" }.joined(separator: ", ")
        let complaint = Samples.complaint(about: Self.file("allow = [\(ranges)]"))
        #expect(complaint.hasSuffix(Self.addressRanges))
        #expect(complaint.split(separator: "\n").count == 1)
    }

    @Test func `a token that can be guessed is warned about`() throws {
        let advice = try Samples.load(Self.file("token = \"0123456789abcde\"")).configuration.advice
        #expect(
            advice == ["cluster.token has 15 characters and can be guessed; use 16 or more"])
    }
}
