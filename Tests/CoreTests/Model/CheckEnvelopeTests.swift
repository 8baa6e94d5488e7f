import Testing

@testable import DiscoveryCore

/// Checks with options that release 1.1 does not know.
@Suite struct CheckEnvelopeTests {
    private static let post = "http://0/1.2/interval=1s,method=POST/http://a/ interval=1h"

    private func declared(_ text: String) -> Declarations {
        Declarations(content(metadata: [("discovery.check", text)]))
    }

    /// Stored records have these texts.
    @Test func `the envelopes keep their form`() throws {
        var check = try Check(foreignURL: Array("http://u:p@127.0.0.1:81/a b#c".utf8))
        check.redirects = .strict
        let options = "interval=10s timeout=2s failures=2 successes=1"
        #expect(
            check.declaration
                == "http://localhost:81/a%20b#1.2/redirects=strict,alias=127.0.0.1 \(options)")
        check.method = "POST"
        #expect(
            check.declaration == "http://0/1.2/interval=10s,timeout=2s,failures=2,successes=1,"
                + "method=POST,redirects=strict,alias=127.0.0.1/http://localhost:81/a%20b "
                + "interval=1h failures=100 successes=100")
    }

    @Test(arguments: [
        "http://h/a,b/?c", "https://h", "https://[::1]:1", "tcp://0.0.0.0:1", "grpcs://h:1/a.B",
    ])
    func `every check is read as it was written`(url: String) throws {
        for bits in 0..<64 {
            func has(_ bit: Int) -> Bool { bits >> bit & 1 == 1 }
            var check = try Check(foreignURL: Array(url.utf8))
            (check.verifiesCertificate, check.serverName) = (has(0), has(1) ? "n" : nil)
            (check.startsCritical, check.shakesHands) = (has(2), has(3) && check.kind == .tcp)
            if check.isHTTP {
                (check.method, check.hasBody) = (has(3) ? "PUT" : "HEAD", has(4))
                check.redirects = has(5) ? .off : .lenient
            }
            let read = try #require(declared(check.declaration).checks.first)
            check.hasStandIn = read.hasStandIn
            #expect(read == check && (read.hasStandIn || !check.isUnsafe))
        }
    }

    @Test(arguments: [
        "http://h/ method=POST", "http://h/ redirects=off", "http://0/1.2/", "http://0/1.2/tls",
        "http://0/1.2/tls/http://h/", "http://0/1.2/method=CONNECT/http://h/",
        "http://0/1.2/body/tcp://h:1", "http://0/1.2/alias=::1/http://h/",
        "http://0/1.2/body/http://h/#a", "http://h/#1.2/server_name=a/b",
    ])
    func `an option outside of its place is refused`(text: String) {
        #expect(declared(text).problem != nil && declared(text).checks.isEmpty)
    }

    @Test func `a fragment makes no check unsafe, and may have later options`() {
        #expect(declared("http://h/#1.2/method=POST,body,later=1") == declared("http://h/"))
    }

    @Test(arguments: [[], ["d1", "d2"]])
    func `a gRPC check gets a stand-in only while a node needs one`(earlier: [String]) throws {
        let rig = CheckRig(["sh001": ["d1", "d2", "d3"]])
        rig.cluster.withoutIndirectChecks = Set(earlier)
        rig.run(seconds: 25)
        for index in 0..<10 { rig.register("h\(index)", "grpc", at: "d3", address: "grpc://a:1") }
        rig.run(seconds: 3)
        let held = try #require(rig["d1"].held("h0"))
        let text = String(
            decoding: held.content.value(for: "discovery.check.0") ?? [], as: UTF8.self)
        #expect(earlier.isEmpty ? text == "grpc" : text.hasPrefix("http://0/1.2/"))
        #expect(Declarations(held.content).checks == declared("grpc://a:1").checks)
        #expect((rig["d3"].node.checks.table.ownCheckCount == 10) == !earlier.isEmpty)
    }

    @Test(arguments: [["d1", "d2"], ["d1", "d2", "d3"]])
    func `only a node that knows the options makes such a check`(earlier: [String]) {
        let rig = CheckRig(["sh001": ["d1", "d2", "d3"], "sh002": ["e1"]])
        rig.cluster.withoutIndirectChecks = Set(earlier)
        rig.run(seconds: 25)
        for index in 0..<20 { rig.register("h\(index)", Self.post, at: "e1") }
        rig.run(seconds: 3)
        // The rig's earlier nodes differ only in what they announce: their runs do not count.
        let checking = earlier.contains("d3") ? "e1" : "d3"
        let runs = rig.runs.filter { !earlier.contains($0.node) }
        #expect(Set(runs.map(\.node)) == [checking])
        #expect(rig[checking].node.checks.table.ownCheckCount == 20)
    }
}
