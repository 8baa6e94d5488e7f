import DiscoveryCore
import Testing

@testable import DiscoveryServer

/// Where a redirect leads, and what goes there. Nothing here connects.
@Suite struct CheckHopTests {
    private func hop(_ url: String, method: String = "GET", body: String? = nil) throws -> CheckHop
    {
        var check = try Check(foreignURL: Array(url.utf8))
        (check.method, check.hasBody) = (method, body != nil)
        let fields =
            [("Host", "web"), ("Key", "hush")] + (body.map { [(CheckHeader.bodyName, $0)] } ?? [])
        let headers = fields.compactMap { CheckHeader(check: 0, name: $0, value: $1) }
        return try #require(CheckHop(check, headers: headers))
    }

    @Test(arguments: [
        ("x", "http://h:81/a/x"), ("/x?y", "http://h:81/x?y"), ("?y", "http://h:81/a/b?y"),
        ("#y", "http://h:81/a/b?q=/"), ("../../x/.", "http://h:81/x/"), ("..", "http://h:81/"),
        ("x?/../:", "http://h:81/a/x?/../:"), ("//g", "http://g/"),
        ("/é x\r", "http://h:81/%C3%A9%20x%0D"),
        ("HTTPS://u:p@G:443/./x#y", "https://g/x"), ("http://[::1]:5", "http://[::1]:5/"),
    ])
    func `a location is resolved against the request`(location: String, url: String) throws {
        let next = try hop("http://h:81/a/b?q=/").following(302, to: Array(location.utf8))
        #expect(next.origin + next.check.path == url)
    }

    @Test(arguments: ["tcp://h:1", "file:///etc", "http://h:0/", "http://a b/", "mailto:a@b:1"])
    func `only an HTTP URL is followed`(location: String) throws {
        let first = try hop("http://h/")
        #expect(throws: CheckHop.DeadEnd.self) {
            try first.following(302, to: Array(location.utf8))
        }
    }

    @Test(
        arguments: [
            (["/x"], ["Host", "Key"]), (["https://h:8443/"], ["Key"]), (["http://g/"], []),
            (["http://sub.h/"], []), (["http://g/", "http://h/"], []),
            (["https://h/", "http://h/"], []),
        ] as [([String], [String])])
    func `secrets stay with the first host, and behind TLS`(way: [String], kept: [String]) throws {
        let last = try way.reduce(try hop("http://h/")) {
            try $0.following(301, to: Array($1.utf8))
        }
        #expect(last.headers.map(\.name) == kept)
    }

    @Test func `loopback in a location is the caller's machine`() throws {
        let next = try hop("http://10.0.0.7/").following(302, to: Array("//127.0.0.1".utf8))
        #expect(next.check.host == "localhost" && next.headers.isEmpty)
    }

    @Test func `a body goes only to the first host, and only with 307 and 308`() throws {
        let post = try hop("http://h/", method: "POST", body: "a%0A")
        let again = try post.following(308, to: Array("/x".utf8))
        #expect(again.check.method == "POST" && again.body == Array("a\n".utf8))
        let after = try post.following(303, to: Array("//g".utf8))
        #expect(after.body == nil && !after.check.isUnsafe)
        #expect(throws: CheckHop.DeadEnd.self) { try post.following(307, to: Array("//g".utf8)) }
        #expect(CheckHop(post.check, headers: []) == nil)
    }

    @Test func `an obstacle skips only the first request`() throws {
        let first = try hop("http://h/")
        #expect(first.finalResult(from: first.result(barredBy: "x")) == .skipped("x"))
        let next = try first.following(302, to: Array("//g".utf8))
        let expected = "redirects to http://g, which is not called: x"
        #expect(next.finalResult(from: next.result(barredBy: "x")) == .inconclusive(expected))
    }

    @Test func `redirects are bounded for each target, and in all`() {
        var budget = RedirectBudget()
        let toOne = (0..<255).count { budget.admits("a", for: .at($0), overTLS: false, at: 0) }
        let toMany = (0..<255).count {
            budget.admits("\($0)", for: .at($0), overTLS: true, at: 1)
        }
        #expect(toOne == 200 && toMany == 192)
        let isAdmittedLater = budget.admits("a", for: .at(0), overTLS: true, at: 1_000_000_000)
        #expect(isAdmittedLater)
    }

    @Test(arguments: [(1, 1, 9), (5, 1, 9), (1, 200, 9), (1, 1, 0)], [true, false])
    func `busy sources and apps leave redirects to another`(
        crowd: (sources: Int, apps: Int, modestSource: Int), isOneTarget: Bool
    ) {
        var budget = RedirectBudget()
        for index in 0..<9_999 {
            let busy = Registrant.at(index % crowd.sources, app: index % crowd.apps)
            _ = budget.admits(
                isOneTarget ? "a" : "\(index)", for: busy, overTLS: !isOneTarget, at: 0)
        }
        let modest = Registrant.at(crowd.modestSource, app: 255)
        let admitted = (0..<10).count { _ in budget.admits("a", for: modest, overTLS: false, at: 0)
        }
        #expect(admitted == 10)
    }
}
