import Testing

@testable import DiscoveryCore

/// Checks and lifetimes as clients write them into metadata.
@Suite struct DeclarationTests {
    private func declared(_ metadata: (String, String)...) -> Declarations {
        Declarations(content(addrs: ["grpc://10.0.0.1:9", "https://Host.a/x"], metadata: metadata))
    }

    @Test(arguments: [
        ("http://10.0.0.2:81/a?b#c", "http 10.0.0.2:81 /a?b"), ("HTTP://h", "http h /"),
        ("https://[::1]?q", "https [::1] /?q"), ("tcp://db:5432/", "tcp db:5432 "),
        ("tcp", "tcp 10.0.0.1:9 "), (" /health\r\n", "https host.a /health"),
    ])
    func `a target names kind, host, port and path`(text: String, expected: String) throws {
        let check = try #require(declared(("discovery.check", text)).checks.first)
        #expect("\(check.kind) \(check.authority) \(check.path)" == expected)
    }

    @Test func `options follow the target`() throws {
        let text = "/h interval=1m30s  timeout=500ms\tfailures=5 successes=3 verify=false"
        let check = try #require(declared(("discovery.check.any", text)).checks.first)
        #expect(check.interval == 90 * TimeSpan.second && check.timeout == TimeSpan.second / 2)
        #expect(check.failures == 5 && check.successes == 3 && !check.verifiesCertificate)
    }

    @Test(arguments: [
        (" ", "must begin like"), ("ftp://h:1", "must begin like"), ("tcp://h", "must begin like"),
        ("http://h:99999/", "must begin like"), ("ttl://h:1", "must begin like"),
        ("http://u:p@h/", "no password"), ("tcp://h:1/x", "no path"), ("http://:1/", "no host"),
        ("http://h\u{1}:1/", "no host"), ("http://é/", "no host"), ("/\u{7F}", "percent-encoded"),
        ("/ interval=10", "interval must be"), ("/ interval=1.5s", "interval must be"),
        ("/ interval=10ms", "from 1s to 1h"), ("/ timeout=1h", "timeout must be"),
        ("/ failures=0", "failures must be"), ("/ successes", "successes must be"),
        ("tcp verify=false", "only for https"), ("/ header=a", "\"header=a\" is no option"),
        ("ttl=0", "ttl must be"), ("ttl=5s failures=2", "no options"),
        ("/" + String(repeating: "a", count: 1_024), "more than 1024 bytes"),
    ])
    func `a malformed check is named with its key and its cause`(text: String, cause: String) throws
    {
        let result = declared(("discovery.check", text))
        let problem = try #require(result.problem)
        #expect(problem.hasPrefix("metadata \"discovery.check\": ") && problem.contains(cause))
        #expect(result.checks.isEmpty)
    }

    @Test func `lifetimes, and what they ask of renewals`() {
        #expect(declared(("discovery.lease", "15s")).renewalInterval == 5 * TimeSpan.second)
        let both = declared(("discovery.lease", "15s"), ("discovery.check", "ttl=3s"))
        #expect(both.renewalInterval == TimeSpan.second)
        #expect(declared(("discovery.lease", "permanent")).lifetime == .permanent)
        for text in ["1s", "2h", "forever", "-5s"] {
            #expect(declared(("discovery.lease", text)).problem?.contains("from 5s to 1h") == true)
        }
        #expect(declared(("discovery.remove_after", "1h")).problem?.contains("permanent") == true)
    }

    @Test func `other keys and empty values declare nothing`() {
        let result = declared(
            ("discovery.checksum", "x"), ("discovery.team", "y"), ("lease", "z"),
            ("discovery.check", ""))
        #expect(result == Declarations())
    }

    @Test func `a ninth check is refused`() {
        let checks = (1...9).map { ("discovery.check.\($0)", "tcp") }
        #expect(Declarations(content(metadata: checks)).problem?.contains("at most 8") == true)
    }

    @Test func `no text gets a byte into a request or a message that could break it`() {
        var random = SplitMix64(seed: 30)
        let pieces = [
            "http://", "https://", "tcp://", "h", ":80", "/", "[", "]", "::1", "@", "?", "#", " ",
            "\r", "\n", "\0", "é", "%", "\"", "interval=", "ttl=", "5s", "=", "tcp",
        ]
        var accepted = 0
        for _ in 0..<5_000 {
            let text = (0...random.next() % 6).compactMap { _ in
                pieces.randomElement(using: &random)
            }
            let result = declared(("discovery.check", text.joined()))
            accepted += result.checks.count
            let sent = result.checks.map { $0.authority + $0.path }.joined()
            #expect(sent.utf8.allSatisfy { (0x21..<0x7F).contains($0) })
            #expect((result.problem ?? "").utf8.allSatisfy { (0x20..<0x7F).contains($0) })
        }
        #expect(accepted > 100)
    }

    @Test func `the ID of a check means its key, whatever other keys there are`() {
        let ids = (ExternalIDs.idsKey, "web\none\ntwo\nthree")
        let keys = ["": "", ".1": "ttl=9s", ".10": "ttl=9s", ".2": "ttl=9s", ".3": "ttl=9s"]
        let node = TestNode()
        _ = node.register("a", metadata: [ids] + keys.map { (Declarations.checkKey + $0, $1) })
        let indices = ["one", "two", "three"].map { node.held("a")?.index(ofCheck: Array($0.utf8)) }
        #expect(indices == [nil, 2, 3])
    }
}
