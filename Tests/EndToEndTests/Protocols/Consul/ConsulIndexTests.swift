import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// `X-Consul-Index`, and the queries that block on it.
    @Suite(.serialized, .alsoThroughForwarder) struct ConsulIndexTests {
        private static let settings = "[consul]\nenabled = true\n"
        private static let web = #"{"Name":"web","Port":80,"Check":{"TTL":"1h"}}"#
        private static let names = "/v1/catalog/services?stale"

        private func index(_ reply: HTTPReply) throws -> Int {
            try #require(reply.header("X-Consul-Index").flatMap { Int($0) }, "\(reply.head)")
        }

        private func hold(_ target: String, _ index: Int, at node: NodeProcess) throws -> HTTPClient
        {
            let held = try node.connect()
            try held.send(HTTPRequest.get("\(target)&index=\(index)"))
            #expect(try node.holds(1))
            return held
        }

        @Test func `it fits into 14 digits, and grows with each change`() throws {
            let node = try NodeProcess(Self.settings)
            var last = 1
            for step in 0..<40 {
                let next = try index(node.get("/v1/health/service/web"))
                #expect(last < next && next < 100_000_000_000_000)
                last = next
                try node.agent("service/register", #"{"Name":"web","Port":\#(step + 1)}"#)
            }
        }

        @Test(arguments: [
            names, "/v1/health/service/web?tag=new", "/v1/catalog/nodes?stale",
            "/v1/health/state/any?filter=new+in+ServiceTags",
        ])
        func `a change that a response does not show neither moves it nor ends the wait`(
            target: String
        ) throws {
            let node = try NodeProcess(Self.settings)
            try node.agent("service/register", Self.web)
            let before = try index(node.get(target))
            let held = try hold(target, before, at: node)
            for word in ["pass", "fail", "pass"] { try node.agent("check/\(word)/service:web") }
            #expect(try index(node.get(target)) == before)
            #expect(try index(node.get("\(target)&index=\(before)&wait=50ms")) == before)
            let new = #"{"Name":"web","Tags":["new"],"Check":{"TTL":"1h"}}"#
            try node.agent("service/register", new, source: 2)
            let reply = try held.reply(within: 20)
            #expect(try index(reply) > before && reply.body == node.get(target).body)
        }

        @Test(arguments: [UInt64(Int64.max), .max])
        func `the greatest index waits like any other, and overflows nothing`(known: UInt64) throws
        {
            let node = try NodeProcess(Self.settings)
            #expect(try node.register("a").code == 0)
            let target = "/v1/health/service/demo.app?dc=sh001&index=\(known)&wait=50ms"
            #expect(try node.get(target).json.list.count == 1)
        }

        @Test func `a client with a newer list waits, and one with the same keeps its index`()
            throws
        {
            let (node, target) = (try NodeProcess(Self.settings), "/v1/health/service/web?stale")
            try node.agent("service/register", Self.web)
            let later = try index(node.get(target)) + 1_000_000
            #expect(try index(node.get("\(target)&index=\(later)&wait=50ms")) == later)
            let held = try hold(target, later ^ 2, at: node)
            try node.agent("check/pass/service:web")
            #expect(try held.reply(within: 20).text.contains("critical") == false)
        }

        @Test func `a node that was not asked while a list went and came back ends the wait`()
            throws
        {
            let group = try NodeGroup(["sh001", "sh001"], more: Self.settings)
            try group.waitUntilMet()
            let (one, other, target) = (
                try group[0], try group[1], "/v1/health/service/web?passing"
            )
            try one.agent("service/register", #"{"Name":"web"}"#)
            #expect(try eventually { try other.get(target).json.list.count == 1 })
            try one.agent("service/maintenance/web?enable=true")
            let empty = try index(one.get(target))
            try one.agent("service/maintenance/web?enable=false")
            let held = try other.connect()
            try held.send(HTTPRequest.get("\(target)&index=\(empty)"))
            let reply = try held.reply(within: 20)
            #expect(try reply.json.list.count == 1 && index(reply) != empty)
        }

        /// As kratos does, which gives up after 10 s, and looks only at the last index.
        @Test func `a client passes the index of one data centre to the next`() throws {
            let node = try NodeProcess(Self.settings)
            for zone in ["sh001", "sh002"] {
                #expect(try node.register("a", [("zone", zone)]).code == 0)
            }
            func round(_ start: Int) throws -> Int {
                try ["sh001", "sh002"].reduce(start) {
                    try index(node.get("/v1/health/service/demo.app?dc=\($1)&index=\($0)"))
                }
            }
            let first = try round(0)
            #expect(try round(first) == first)
            #expect(try node.register("b").code == 0)
            #expect(try round(first) != first)
        }

        /// Chance alone makes two of 60 hashes equal in 97 of 100 cases.
        @Test func `no two data centres have the same hash in their index`() throws {
            let (node, zones) = (try NodeProcess(Self.settings), (0..<60).map { "zone\($0)" })
            for zone in zones { #expect(try node.register("a", [("zone", zone)]).code == 0) }
            for query in ["health/service/demo.app", "catalog/service/demo.app", "catalog/nodes"] {
                let hashes = try zones.map { try index(node.get("/v1/\(query)?dc=\($0)")) % 1_000 }
                #expect(Set(hashes).count == zones.count)
            }
        }

        /// Traefik compares this list with the one before.
        @Test func `a service without a check changes the list of checks`() throws {
            let node = try NodeProcess(Self.settings)
            var bodies = [try node.get("/v1/health/state/any").text]
            for id in ["a", "b"] {
                try node.agent("service/register", #"{"ID":"\#(id)","Name":"web"}"#)
                bodies.append(try node.get("/v1/health/state/any").text)
            }
            #expect(Set(bodies).count == 3)
        }

        @Test func `a query blocks on the hash of a service`() throws {
            let node = try NodeProcess(Self.settings)
            try node.agent("service/register", Self.web)
            let hash = try #require(
                node.get("/v1/agent/service/web").header("X-Consul-ContentHash"))
            let held = try hold("/v1/agent/service/web?hash=\(hash)", 0, at: node)
            try node.agent("check/pass/service:web")
            try node.agent("service/register", #"{"Name":"web","Port":81}"#)
            #expect(try held.reply(within: 20).json["Port"].int == 81)
        }

        @Test func `a node that refuses lists has no leader`() throws {
            let node = try NodeProcess("enableprotect = true\n" + Self.settings)
            #expect(try node.get(Self.names).status == 503)
            #expect(try node.get("/v1/status/leader").text == "\"\"")
            #expect(try node.get("/v1/agent/host").status == 503)
        }
    }
}
