import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// What the gateway gives the protocol of Tests/Examples/Protocol, which asks for none of it.
    @Suite(.serialized) struct AddedProtocolTests {
        private let program: String

        init() throws {
            program =
                URL(fileURLWithPath: try ChildProcess.discovery()).deletingLastPathComponent()
                .appendingPathComponent("example-node").path
        }

        private func send(_ line: String, to node: NodeProcess, _ header: String = "Accept: */*")
            throws -> HTTPReply
        {
            try node.connect().exchange("\(line) HTTP/1.1\r\nHost: h\r\n\(header)\r\n\r\n")
        }

        /// Waits for the next change of what the path has now.
        private func hold(_ path: String, at node: NodeProcess) throws -> HTTPClient {
            let client = try node.connect()
            let latest = try #require(try node.get(path).header("Hosts-Latest"))
            try client.send(HTTPRequest.get("\(path)?since=\(latest)"))
            return client
        }

        @Test func `a write wakes the held reads of every protocol`() throws {
            let node = try NodeProcess(loops: 2, program: program)
            let native = try node.hold()
            let (app, env) = (
                try hold("/hosts/dev/demo.app", at: node), try hold("/hosts/dev", at: node)
            )
            #expect(try node.holds(3))
            let added = try send("PUT /hosts/dev/demo.app/a%2Fb", to: node)
            #expect(added.status == 204 && added.header("Content-Length") == nil)
            #expect(try app.reply().json.list.map { try $0.string } == ["a/b"])
            #expect(try env.reply().text == #"["demo.app","infra.discovery"]"#)
            #expect(try native.reply().text.contains(#""hostname":"a/b""#))

            let emptied = try hold("/hosts/dev/demo.app", at: node)
            #expect(try node.holds(1))
            for status in [204, 404] {
                #expect(try send("DELETE /hosts/dev/demo.app/a%2Fb", to: node).status == status)
            }
            #expect(try emptied.reply().text == "[]")
        }

        @Test func `bad requests are refused with their cause`() throws {
            let node = try NodeProcess(program: program)
            let (name, number) = (
                try node.get("/hosts/dev/a%00"), try node.get("/hosts/dev?since=x")
            )
            #expect(
                (name.status, name.text) == (400, "appid must not contain control characters\n"))
            #expect((number.status, number.text) == (400, "since must be a whole number, got x\n"))
            let method = try send("POST /hosts/dev/a/h", to: node)
            #expect(method.status == 405 && method.header("Allow") == "PUT, DELETE")
            #expect(
                try send("PUT /hosts/dev/a/h", to: node, "Origin: http://evil.example").status
                    == 403)
        }

        @Test func `a response is encoded once with its headers, and counts as memory`() throws {
            let node = try NodeProcess(program: program)
            for number in 0..<100 {
                #expect(
                    try node.register(String(repeating: "h", count: 200) + "\(number)").code == 0)
            }
            let before = try node.metric("discovery_memory_bytes")
            func encoding() throws -> String? {
                try node.get("/hosts/dev/demo.app").header("Hosts-Encoding")
            }
            #expect(try [encoding(), encoding()] == ["1", "1"])
            #expect(try node.metric("discovery_memory_bytes") > before + 20_000)
            #expect(try node.register("one more").code == 0)
            #expect(try encoding() == "2")
        }

        @Test func `a write beyond the node's budget is refused, and logged`() throws {
            let node = try NodeProcess("limits.memory_megabytes = 64", program: program)
            let metadata = [("metadata", #"{"a":"\#(String(repeating: "x", count: 55_000))"}"#)]
            let refused = try (0..<1_000).first { try node.register("h\($0)", metadata).code != 0 }
            #expect(refused != nil)
            let reply = try send("PUT /hosts/dev/demo.app/last", to: node)
            #expect(reply.status == 503 && reply.text.contains("limits.memory_megabytes"))
            #expect(eventually { node.child.errors.text.contains("a limit is reached by") })
            // The app has 32 MB, so its list is encoded away from the loop.
            #expect(try node.get("/hosts/dev/demo.app").json.list.count == refused)
        }

        @Test func `ACLs apply, and the audit log has the outcome`() throws {
            let guarded = try GuardedNode(
                rights: "[others]\nread = [\"dev/demo.open\"]\n", program: program)
            let (node, token) = (guarded.node, "Discovery-Token: \(GuardedNode.token)")
            for app in ["demo.open", "demo.secret"] {
                #expect(try send("PUT /hosts/dev/\(app)/h", to: node).status == 403)
                #expect(try send("PUT /hosts/dev/\(app)/h", to: node, token).status == 204)
            }
            #expect(guarded.audits("a write refused", "dev/demo.secret"))
            #expect(try node.get("/hosts/dev/demo.open").text == #"["h"]"#)
            #expect(try node.get("/hosts/dev/demo.secret").status == 403)
            for _ in 0..<2 {
                #expect(try node.get("/hosts/dev", [token]).json.list.count == 3)
                #expect(try node.get("/hosts/dev").text == #"["demo.open","infra.discovery"]"#)
            }
            #expect(try send("PUT /hosts/dev/demo.open/h/paused", to: node, token).status == 204)
            #expect(guarded.audits(#""set""#, #""principal":"shop""#, #""outcome":"done""#))
            #expect(try send("PUT /hosts/dev/demo.open/x/paused", to: node, token).status == 400)
            #expect(guarded.audits(#""hostname":"x""#, #""outcome":"refused""#))
        }

        @Test func `the rate limit applies by operation, and its delay counts as latency`() throws {
            let node = try NodeProcess(
                "limits.client_mode = \"enforce\"\nlimits.client_requests_per_second = 1",
                program: program)
            func late() throws -> Int { try node.metric("discovery_client_requests_late_total") }
            for _ in 0..<30 { #expect(try send("DELETE /hosts/dev/a/h", to: node).status == 404) }
            #expect(try late() == 0)
            #expect(
                try eventually(within: 60) {
                    try node.get("/hosts/dev").status == 200 && late() > 0
                })
            #expect(
                try eventually {
                    let buckets = try node.metrics().samples.filter {
                        $0.name == "discovery_request_seconds_bucket"
                            && $0.labels["route"] == "hosts/env"
                    }
                    let fast = buckets.filter { Double($0.labels["le"] ?? "") ?? 1 < 1 }
                    return fast.map(\.value).max() ?? 0 < buckets.map(\.value).max() ?? 0
                })
        }

        @Test func `requests are counted by route, and the settings are reloaded`() throws {
            let node = try NodeProcess("polls.hold_seconds = 1", program: program)
            #expect(try hold("/hosts/dev/a", at: node).reply().status == 304)
            #expect(try send("PUT /hosts/dev/a/h", to: node).status == 204)
            let reloaded = try node.reload("polls.hold_seconds = 1\nhosts.writable = false")
            #expect(reloaded == "in effect now: hosts.writable\n")
            #expect(try eventually { try send("POST /hosts/dev/a/h", to: node).status == 404 })
            for (route, code) in [("hosts/app", "0"), ("hosts/app", "-304"), ("hosts/add", "0")] {
                #expect(
                    try node.metric("discovery_requests_total", ["route": route, "code": code]) == 1
                )
            }
        }
    }
}
