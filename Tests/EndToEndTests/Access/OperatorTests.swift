import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    @Suite(.serialized) struct OperatorTests {
        static let table = "[ann]\ntokens = [\"\(GuardedNode.digest("ann"))\"]\noperator = true\n"

        /// Behind a trusted proxy, the caller is not on the node's machine.
        private let remote = "X-Forwarded-For: 192.0.2.7"

        private func start(rights: String = table, more: String = "") throws -> GuardedNode {
            let settings =
                "httpServer.trusted_proxies = [\"127.0.0.1\"]\ndashboard.actions = true\n"
            let guarded = try GuardedNode(rights: rights, more: settings + more)
            for zone in ["sh001", "sh002"] {
                let (form, token) = (Form.register("h1", [("zone", zone)]), GuardedNode.token)
                let reply = try guarded.node.post(
                    "/discovery/register", form, ["Discovery-Token: \(token)"])
                #expect(try reply.code == 0)
            }
            return guarded
        }

        private func evacuate(_ node: NodeProcess, _ headers: [String]) throws -> HTTPReply {
            try node.post("/discovery/evacuate", "zone=sh002&seconds=60&reason=power", headers)
        }

        private func drainOnDashboard(_ node: NodeProcess, _ headers: [String]) throws -> HTTPReply
        {
            let form = Form.key("h1", [("seconds", "60"), ("reason", "disk")])
            return try HTTPClient(port: node.adminPort).exchange(
                HTTPRequest.post("/ui/drain", form, headers))
        }

        @Test(arguments: ["", "cluster.allow = [\"192.0.2.7\"]"])
        func `an operator evacuates a zone under its own name`(more: String) throws {
            let guarded = try start(more: more)
            let reply = try evacuate(guarded.node, [remote, "Discovery-Token: ann"])
            #expect(try reply.json["data"]["order"]["author"].string == "ann")
            #expect(guarded.audits("evacuation of zone sh002", #""principal":"ann""#))
            let page = try guarded.node.get(
                "/discovery/events?since=1h&kind=rule", ["Discovery-Token: ann"])
            #expect(
                page.text.contains(#""author":"192.0.2.7""#)
                    && page.text.contains(#""principal":"ann""#))
        }

        @Test func `a refusal tells an unknown token from one that lacks the right`() throws {
            let node = try start().node
            let team = try evacuate(node, [remote, "Discovery-Token: \(GuardedNode.token)"])
            #expect(try team.code == -403 && team.message.contains("shop lacks that right"))
            #expect(try team.message.hasPrefix("only operators may evacuate"))
            let form = Form.key("h1", [("seconds", "60"), ("reason", "disk")])
            let drain = try node.post("/discovery/drain", form, [remote])
            #expect(try drain.message.hasPrefix("only operators and the app's team may drain"))
            let mistyped = [remote, "Discovery-Token: anne"]
            #expect(
                try evacuate(node, mistyped).message.contains("the token that was sent is unknown"))
            for (headers, isUnknown) in [(mistyped, true), ([remote], false)] {
                let reply = try node.post("/discovery/register", Form.register("h2"), headers)
                #expect(try reply.code == -403 && reply.message.contains("unknown") == isUnknown)
            }
        }

        @Test func `an operator writes no instance without that right`() throws {
            let reply = try start().node.post(
                "/discovery/cancel", Form.key("h1"), [remote, "Discovery-Token: ann"])
            #expect(try reply.code == -403)
        }

        @Test func `the dashboard needs a token once the file names an operator`() throws {
            #expect(try drainOnDashboard(start(rights: "").node, []).code == 0)
            let guarded = try start()
            #expect(try drainOnDashboard(guarded.node, []).code == -403)
            #expect(
                try drainOnDashboard(guarded.node, ["Discovery-Token: x"]).message.contains(
                    "unknown"))
            #expect(try drainOnDashboard(guarded.node, ["Discovery-Token: ann"]).code == 0)
            #expect(guarded.audits("drain", #""principal":"ann""#, #""outcome":"done""#))
        }

        @Test(arguments: ["others", "nameless"])
        func `a table that names nobody is no operator`(name: String) throws {
            let folder = try TemporaryFolder()
            try folder.write("auth.toml", "[\(name)]\noperator = true\n")
            try folder.write(
                "node.toml",
                """
                env = { zone = "a", DeployEnv = "dev", host = "n" }
                cluster.token = "\(GuardedNode.clusterToken)"
                auth = { mode = "enforce", file = "\(folder.path(of: "auth.toml"))" }
                """)
            let ended = try FinishedCommand([
                "check-config", folder.path(of: "node.toml"),
            ])
            #expect(ended.code != 0 && ended.errors.contains("\(name).operator"), "\(ended.errors)")
        }

        @Test func `token new makes the table of an operator`() throws {
            let made = try FinishedCommand(["token", "new", "ann", "--operator"])
            let token = try #require(made.errors.split(separator: "\n").last)
            let node = try start(rights: made.output).node
            #expect(try evacuate(node, [remote, "Discovery-Token: \(token)"]).code == 0)
        }
    }
}
