import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    @Suite(.serialized) struct EventsCommandTests {
        private func events(_ words: [String], _ node: NodeProcess) throws
            -> Command.Ended
        {
            try Command.run(["events"] + words, node)
        }

        @Test func `any node shows the changes of all, once and with their authors`() throws {
            let group = try NodeGroup(["sh001", "sh001", "sh002"])
            try group.waitUntilMet()
            #expect(try group[0].register("h1").code == 0)
            #expect(try group[2].register("h2", [("zone", "sh002")]).code == 0)
            #expect(try eventually { try group.nodes.allSatisfy { try $0.hostnames().count == 2 } })
            let secret = [("metadata", #"{"password":"swordfish"}"#)]
            #expect(try group[1].post("/discovery/set", Form.key("h1", secret)).code == 0)
            #expect(
                try group[1].post("/discovery/evacuate", "zone=sh002&seconds=600&reason=power").code
                    == 0)
            #expect(try group[0].cancel("h1").code == 0)
            let by = group.seats.map { "by 127.0.0.1, at \($0.address)" }
            let expected = [
                "dev/demo.app  sh001  h1  registered \(by[0])",
                "dev/demo.app  sh002  h2  registered \(by[2])",
                "dev/demo.app  sh001  h1  changed \(by[1]): metadata: password",
                "evacuation of zone sh002 set \(by[1]): for 600s, reason: power",
                "dev/demo.app  sh001  h1  deregistered \(by[0])",
                "evacuation of zone sh002 suspended: demo.app has no other instance "
                    + "that takes traffic",
            ]
            for node in group.nodes {
                let told = try events(["demo.app", "--env", "dev"], node)
                #expect(told.lines.map { String($0.drop { $0 != " " }.dropFirst(2)) } == expected)
                // The nodes have started one after another.
                let warnings = /the nodes remember nothing from before .*\n(.* its history\n)?/
                #expect(told.errors.wholeMatch(of: warnings) != nil)
            }
            let rules = try events(["--kind", "rule_set", "--since", "5m", "--json"], group[2])
            #expect(try JSON(Array(rules.output.utf8))["rule"].string == "evacuation of zone sh002")
            let why = try Command.run(["why", "demo.app", "--env", "dev"], group[0])
            #expect(why.output.contains(expected[3]))
            try group.kill(1)
            #expect(try events([], group[0]).errors.contains(group.seats[1].address))
        }

        @Test func `a follower that changes its node is told of a gap`() throws {
            let group = try NodeGroup(["sh001", "sh001"])
            try group.waitUntilMet()
            #expect(try group[0].register("h0").code == 0)
            let servers = group.seats.map(\.address).joined(separator: ",")
            let follower = try ChildProcess(
                try ChildProcess.discovery(),
                [
                    "events", "demo.app", "--env", "dev", "--follow", "--since", "1m", "--json",
                    "--server", servers,
                ])
            #expect(eventually { follower.output.text.contains(#""h0""#) })
            #expect(try group[1].register("h1").code == 0)
            #expect(eventually { follower.output.text.contains(#""h1""#) })
            #expect(!follower.output.text.contains("gap"))
            try group.kill(0)
            #expect(try group[1].register("h2").code == 0)
            #expect(eventually { follower.output.text.contains(#""h2""#) })
            #expect(follower.output.text.contains(#"{"gap":true}"#))
            // The second node gives the registration of h1 again.
            #expect(follower.output.text.ranges(of: #""h1""#).count == 1)
            #expect(follower.errors.text.contains("events may be missing"))
        }

        @Test func `a long event history comes whole`() throws {
            let node = try NodeProcess()
            let client = try node.connect()
            for first in stride(from: 0, to: 2_000, by: 20) {
                let forms = (first..<first + 20).map { Form.register("h\($0)") }
                try client.send(forms.map { HTTPRequest.post("/discovery/register", $0) }.joined())
                for _ in forms { #expect(try client.reply().code == 0) }
            }
            #expect(Set(try events(["demo.app", "--env", "dev"], node).lines).count == 2_000)
        }

        @Test(arguments: [
            ("kind=evict", "kind is evict;"), ("cursor=7", "cursor is 7;"),
            ("since=yesterday", "since is yesterday;"), ("appid=a", "env is required"),
        ])
        func `a wrong parameter is named`(query: String, message: String) throws {
            let reply = try NodeProcess().get("/discovery/events?\(query)")
            #expect(try reply.code == -400 && reply.message.contains(message), "\(reply.text)")
        }

        @Test func `a length of millions of hours is taken`() throws {
            let node = try NodeProcess()
            #expect(try node.get("/discovery/events?since=3000000h").code == 0)
            #expect(try node.adminPage("/ui/events?since=3000000h").status == 200)
        }

        @Test func `a team sees the events of readable apps, and the authors of its own`() throws {
            let rights = """
                read = ["dev/pay.api"]
                [pay]
                tokens = ["\(GuardedNode.digest("pay"))"]
                write = ["dev/pay.*"]
                """
            let node = try GuardedNode(rights: rights).node
            for (app, token) in [
                ("demo.app", GuardedNode.token), ("pay.api", "pay"), ("pay.vault", "pay"),
            ] {
                let form = Form.register("h1", [("appid", app)])
                #expect(
                    try node.post("/discovery/register", form, ["Discovery-Token: \(token)"]).code
                        == 0)
            }
            let shop = ["Discovery-Token: \(GuardedNode.token)"]
            let reply = try node.get("/discovery/events?since=1h", shop)
            let events = try reply.json["data"]["events"].list.suffix(2)
            #expect(try events.map { try $0["appid"].string } == ["demo.app", "pay.api"])
            #expect(try events.map { try $0["author"].string } == ["127.0.0.1", ""])
            #expect(try events.map { try $0.has("principal") } == [true, false])
            #expect(!reply.text.contains("vault"))
            #expect(try node.get("/discovery/events?env=dev&appid=pay.vault", shop).code == -403)
            #expect(
                try !node.get("/discovery/why?env=dev&appid=pay.api", shop).text.contains(
                    "principal"))
        }
    }
}
