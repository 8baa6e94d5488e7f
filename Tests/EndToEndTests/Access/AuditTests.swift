import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// The file that says what operators did, and what was refused.
    @Suite struct AuditTests {
        private let guarded: GuardedNode
        private var node: NodeProcess { guarded.node }
        private let drain = Form.key("a", [("seconds", "60"), ("reason", "a \"new\" disk")])

        init() throws { guarded = try GuardedNode() }

        @Test func `a flood of refusals hides none of another address, and is counted`() throws {
            for number in 0..<1_010 {
                #expect(try node.register("a", [("appid", "app\(number)")]).code == -403)
            }
            let register = HTTPRequest.post("/discovery/register", Form.register("a"))
            #expect(try node.connect(source: 2).exchange(register).code == -403)
            #expect(node.stop() == .exited(0))
            for text in [guarded.audit, node.child.errors.text] {
                #expect(text.ranges(of: "(from 127.0.0.1)").count == 60)
                #expect(text.contains("(from 127.0.0.2)"))
                #expect(text.contains("950 more refused writes from 127.0.0.1 were left out"))
            }
        }

        @Test func `a client that retries hides no other app of its address`() throws {
            for _ in 0..<100 { #expect(try node.register("a").code == -403) }
            #expect(try node.register("a", [("appid", "neighbour")]).code == -403)
            #expect(guarded.audits("neighbour"))
        }

        @Test(.enabled(if: GuardedNode.outside != nil))
        func `forbidden drains do not flood the audit log`() throws {
            let client = try HTTPClient(port: node.port, from: try #require(GuardedNode.outside))
            for _ in 0..<100 {
                #expect(
                    try client.exchange(HTTPRequest.post("/discovery/drain", drain)).code == -403)
            }
            let own = HTTPRequest.post(
                "/discovery/drain", drain, ["Discovery-Token: \(GuardedNode.token)"])
            #expect(try client.exchange(own).code != -403)
            #expect(guarded.audits(#""drain""#))
            #expect(guarded.audit.ranges(of: "a drain refused: others").count == 3)
        }

        @Test func `lines that cannot be written are counted, and the file names the gap`() throws {
            #expect(guarded.audits("started"))
            try guarded.folder.remove("audit.log")
            try FileManager.default.createDirectory(
                atPath: guarded.folder.path(of: "audit.log"), withIntermediateDirectories: false)
            for host in ["a", "b"] { #expect(try node.register(host).code == -403) }
            #expect(try eventually { try node.metric("discovery_audit_lines_lost_total") == 2 })
            try guarded.folder.remove("audit.log")
            #expect(try node.register("c").code == -403)
            #expect(guarded.audits("2 lines could not be written"))
        }

        @Test func `all that operators do is a line of JSON, and no line has a token`() throws {
            let shop = ["Discovery-Token: \(GuardedNode.token)"]
            let set = Form.key("a", [("status", "2")])
            #expect(try node.post("/discovery/register", Form.register("a"), shop).code == 0)
            #expect(try node.post("/discovery/set", set, shop).code == 0)
            #expect(guarded.audits(#""set""#, #""principal":"shop""#, #""status":"2""#))
            _ = try node.post("/discovery/drain", drain, shop)
            #expect(guarded.audits(#""drain""#, #""principal":"shop""#))
            _ = try node.post("/discovery/set", set, shop + ["Origin: http://evil.example"])
            #expect(guarded.audits("a web page refused"))
            for form in [set, set + "&replication=true"] {
                let wrong = ["Discovery-Token: the-token-of-nobody"]
                #expect(try node.post("/discovery/set", form, wrong).code == -403)
            }
            _ = try node.reload("log.level = \"\(GuardedNode.clusterToken)\"")
            #expect(guarded.audits("reload", "failed"))
            _ = try node.reload(guarded.settings.replacing("the-nodes", with: "tomorrow"))
            #expect(guarded.audits("reload", "in effect now: cluster.token"))
            try guarded.folder.write(
                "auth.toml", GuardedNode.table("pay", token: "the-token-of-pay"))
            #expect(guarded.audits("read again", "auth.toml"))
            for line in guarded.audit.split(separator: "\n") {
                #expect(try !JSON(Array(line.utf8))["message"].string.isEmpty)
                #expect(!line.contains("the-token-of"))
            }
        }

        @Test func `each line says whether the write was done or refused`() throws {
            let shop = ["Discovery-Token: \(GuardedNode.token)"]
            let set = Form.key("a", [("status", "1")])
            #expect(try node.post("/discovery/set", set, shop).code == -400)
            #expect(try node.post("/discovery/register", Form.register("a"), shop).code == 0)
            #expect(try node.post("/discovery/set", set, shop).code == 0)
            // The last instance of an app is drained only by force.
            #expect(try node.post("/discovery/drain", drain, shop).code == -400)
            #expect(try node.post("/discovery/undrain", Form.key("a"), shop).code == -404)
            #expect(try node.post("/discovery/drain", drain + "&force=true", shop).code == 0)
            #expect(node.stop() == .exited(0))
            let lines = try guarded.audit.split(separator: "\n").filter { $0.contains("outcome") }
                .map { try JSON(Array($0.utf8)) }
                .map { try "\($0["message"].string) \($0["fields"]["outcome"].string)" }
            #expect(
                lines == [
                    "set refused", "set done", "drain refused", "undrain refused", "drain done",
                ])
            #expect(guarded.audits("undrain", #""code":"-404""#))
        }

        @Test func `sets that go back and forth are not dropped as repeats`() throws {
            for status in [2, 1, 2, 1, 2, 1, 2] {
                let set = Form.key("a", [("status", "\(status)")])
                _ = try node.post("/discovery/set", set, ["Discovery-Token: \(GuardedNode.token)"])
            }
            #expect(eventually { guarded.audit.ranges(of: #""set""#).count == 7 })
        }

        @Test func `a set hides neither its 21st host nor itself as replication`() throws {
            let open = try NodeProcess("audit.file = \"\(guarded.folder.path(of: "audit.log"))\"")
            let others = (2...21).map { "&hostname=host\($0)&status=2" }.joined()
            let set = Form.key("host1", [("status", "2"), ("replication", "true")]) + others
            _ = try open.post("/discovery/set", set)
            #expect(guarded.audits("host1,", "host20") && guarded.audits("host21"))
        }

        @Test func `two huge sets do not hide the next one`() throws {
            let open = try NodeProcess("audit.file = \"\(guarded.folder.path(of: "audit.log"))\"")
            let others = (2...700).map { "&hostname=host\($0)&status=2" }.joined()
            let huge = Form.key("host1", [("status", "2")]) + others
            for set in [huge, huge, Form.key("victim", [("status", "2")])] {
                _ = try open.post("/discovery/set", set)
            }
            #expect(guarded.audits("host700") && guarded.audits("victim"))
        }

        @Test func `permitted drains do not flood the audit log`() throws {
            for _ in 0..<70 {
                _ = try node.post(
                    "/discovery/drain", drain, ["Discovery-Token: \(GuardedNode.clusterToken)"])
            }
            #expect(node.stop() == .exited(0))
            #expect(guarded.audits("10 more drains from 127.0.0.1 were left out"))
        }
    }
}
