import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    @Suite(.serialized) struct ConsumersCommandTests {
        private let protocols = """
            consul.enabled = true
            eureka.enabled = true
            envoy.enabled = true
            dns.listen = "127.0.0.1:0"

            """

        private func consumers(_ node: NodeProcess, _ headers: [String] = []) throws -> [String] {
            let reply = try node.get("/discovery/consumers?env=dev&appid=demo.app", headers)
            return try reply.json["data"]["consumers"].list.map { row in
                try ["protocol", "appid", "address", "host", "caller", "principal"]
                    .map { try row[$0].string }.filter { !$0.isEmpty }.joined(separator: " ")
            }.sorted()
        }

        private func run(_ words: [String], _ node: NodeProcess) throws -> Command.Ended {
            try Command.run(words + ["--env", "dev"], node)
        }

        @Test func `a client of each protocol is listed, and operators are not`() throws {
            let node = try NodeProcess(protocols)
            #expect(try node.register("h1").code == 0)
            for command in ["fetch", "balance", "why"] {
                #expect(try run([command, "demo.app"], node).code == 0)
            }
            #expect(try run(["apps"], node).code == 0)
            #expect(try node.adminPage("/ui/changes").status == 200)
            #expect(try consumers(node) == [])
            #expect(
                try node.register("web-1", [("appid", "web"), ("addrs", "http://127.0.0.3:80")])
                    .code == 0)
            for (source, target) in [
                (2, "/discovery/polls?env=dev&appid=demo.app&latest_timestamp=0&hostname=web-1"),
                (3, NodeProcess.fetch("demo.app")), (4, "/v1/health/service/demo.app"),
                (5, "/eureka/apps"),
            ] as [(UInt8, String)] {
                #expect(
                    try node.connect(source: source).exchange(HTTPRequest.get(target)).status == 200
                )
            }
            #expect(try DNSClient(node).ask("demo.app.service.consul", source: 6).code == 0)
            let ads = try ADS(node)
            ads.ask(XDSMessages.endpoints, ["demo.app"])
            _ = try ads.endpoints()
            #expect(
                try consumers(node) == [
                    "bilibili demo.app 127.0.0.2 web-1 web", "bilibili demo.app 127.0.0.3 web",
                    "consul demo.app 127.0.0.4", "dns demo.app 127.0.0.6", "eureka 127.0.0.5",
                    "xds demo.app 127.0.0.1 caller-1",
                ])
            let told = try run(["consumers", "demo.app"], node).output
            #expect(told.contains(/all apps +- +- +127.0.0.5 +eureka/))
            #expect(told.contains("a client that reads all apps may call any of them"))
            let called = try run(["consumers", "--of", "web"], node)
            #expect(called.lines.count { $0.hasPrefix("demo.app ") } == 2)
        }

        @Test func `a client of three nodes is listed once, and a stopped node is named`() throws {
            let group = try NodeGroup(["sh001", "sh001", "sh002"])
            try group.waitUntilMet()
            #expect(try group[0].register("h1").code == 0)
            for node in group.nodes { _ = try node.hostnames() }
            _ = try group[2].connect(source: 2).exchange(
                HTTPRequest.get(NodeProcess.fetch("demo.app")))
            #expect(
                try consumers(group[0]) == [
                    "bilibili demo.app 127.0.0.1", "bilibili demo.app 127.0.0.2",
                ])
            try group.kill(2)
            let told = try run(["consumers", "demo.app"], group[0]).output
            #expect(
                told.contains("may be incomplete")
                    && told.contains("nodes: \(group.seats[2].address)"))
        }

        @Test func `watch is a consumer, and a name cannot steer the terminal`() throws {
            let node = try NodeProcess()
            #expect(try node.register("h1").code == 0)
            let words = ["watch", "demo.app", "--env", "dev", "--server", node.clientAddress]
            let watch = try ChildProcess(try ChildProcess.discovery(), words)
            #expect(eventually { watch.output.text.contains("h1") })
            let poll =
                "/discovery/poll?env=dev&appid=demo.app&latest_timestamp=0&hostname=a%C2%9B2J"
            #expect(try node.get(poll).code == 0)
            #expect(try consumers(node).count == 2)
            #expect(try !run(["consumers", "demo.app"], node).output.contains("\u{9B}"))
        }

        @Test func `only operators and the app's team may ask`() throws {
            let ops = "[ops]\ntokens = [\"\(GuardedNode.digest("ops"))\"]\noperator = true\n"
            let node = try GuardedNode(rights: ops).node
            let shop = ["Discovery-Token: \(GuardedNode.token)"]
            for headers in [shop, []] { _ = try node.get(NodeProcess.fetch("demo.app"), headers) }
            for headers in [shop, ["Discovery-Token: ops"]] {
                #expect(try consumers(node, headers).contains("bilibili demo.app 127.0.0.1 shop"))
            }
            // An instance at another client's address does not reveal that client's reads.
            let form = Form.register("h1", [("addrs", "http://127.0.0.1:80")])
            #expect(try node.post("/discovery/register", form, shop).code == 0)
            for (app, headers) in [("own", shop), ("foreign", [])] {
                _ = try node.get(NodeProcess.fetch(app), headers)
            }
            let reads = try node.get("/discovery/consumers?env=dev&of=demo.app", shop).text
            #expect(reads.contains(#""own""#) && !reads.contains("foreign"))
            let refused = try node.get("/discovery/consumers?env=dev&of=demo.app")
            #expect(
                try refused.message.hasPrefix("others may not list the consumers of dev/demo.app"))
        }
    }
}
