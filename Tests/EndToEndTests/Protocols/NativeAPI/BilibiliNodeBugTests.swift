import TestSupport
import Testing

@testable import ProcessSupport

extension EndToEndTests.OneNode {
    /// What a bilibili node was observed to get wrong on its own, and this one must not.
    @Suite(.alsoThroughForwarder) struct BilibiliNodeBugTests {
        let node: NodeProcess

        init() throws { node = try NodeProcess() }

        @Test func `polls of a missing app leave nothing behind`() throws {
            for _ in 0..<40 {
                #expect(try node.get("/discovery/poll?env=dev&hostname=h&appid=nope").code == -404)
            }
            #expect(try node.metric("discovery_pollers") == 0)
            let took = try seconds {
                let reply = try node.register("a", [("appid", "nope")])
                #expect(try reply.code == 0)
            }
            #expect(took < 0.5)
        }

        @Test func `nothing wraps answers and nothing else is served on the public port`() throws {
            #expect(try node.get("/discovery/nodes?callback=cb").json["code"].int == 0)
            for path in ["/metrics", "/metadata", "/debug/pprof/", "/livez", "/"] {
                #expect(try node.get(path).status == 404)
            }
        }
    }
}
