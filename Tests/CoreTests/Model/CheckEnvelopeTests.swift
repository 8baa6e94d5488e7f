import Testing

@testable import DiscoveryCore

/// Checks with options that travel in an envelope.
@Suite struct CheckEnvelopeTests {
    private static let post = "http://0/1.2/interval=1s,method=POST/http://a/ interval=1h"

    private func declared(_ text: String) -> Declarations {
        Declarations(content(metadata: [("discovery.check", text)]))
    }

    /// Stored records have these texts.
    @Test func `the envelopes keep their form`() throws {
        var check = try Check(foreignURL: Array("http://u:p@127.0.0.1:81/a b#c".utf8))
        check.redirects = .strict
        let options = "interval=10s timeout=2s failures=2 successes=1 initial=passing"
        #expect(
            check.declaration
                == "http://localhost:81/a%20b#1.2/redirects=strict,alias=127.0.0.1 \(options)")
        check.method = "POST"
        #expect(
            check.declaration == "http://0/1.2/interval=10s,timeout=2s,failures=2,successes=1,"
                + "initial=passing,method=POST,redirects=strict,alias=127.0.0.1/"
                + "http://localhost:81/a%20b interval=1h failures=100 successes=100")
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
            #expect(read == check)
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

    @Test func `a gRPC check stays as it was written, and equals its stand-in`() throws {
        let cluster = TestCluster()
        _ = cluster.record("go", isBilibili: true)
        let node = cluster.start("d1", seeds: ["go", "absent"])
        _ = node.register("a", metadata: [("discovery.check", "grpc://a:1")])
        let held = try #require(node.held("a"))
        #expect(held.content.value(for: "discovery.check") == Array("grpc://a:1".utf8)[...])
        let check = try #require(held.declared.checks.first)
        #expect(check.declaration.hasPrefix("http://0/1.2/"))
        #expect(declared(check.declaration).checks == [check])
    }
}
