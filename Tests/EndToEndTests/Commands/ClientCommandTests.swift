import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// The commands of every day, against a real node.
    @Suite(.serialized) struct ClientCommandTests {
        @Test func `a script may override an option that it has given`() throws {
            let node = try NodeProcess()
            try register(node, "h1", env: "uat")
            let ended = try Command.run(
                ["fetch", "demo.app", "--env", "dev", "--env", "uat"], node)
            #expect(ended.code == 0 && ended.output.contains("h1"))
            #expect(ended.errors.contains("--env takes one value, but is given twice. The last"))
        }

        private func register(
            _ node: NodeProcess, _ host: String, _ more: [String] = [],
            env: String = NodeProcess.env
        ) throws {
            let ended = try Command.run(
                ["register", "demo.app", host, "--addr", "http://h:80"]
                    + ["--env", env, "--zone", NodeProcess.zone] + more, node)
            #expect(ended.code == 0 && ended.output.isEmpty)
            #expect(ended.errors == "registered \(host) of \(env)/demo.app in sh001\n")
        }

        @Test func `an instance is registered, shown, changed and taken out`() throws {
            let node = try NodeProcess()
            let key = ["demo.app", "h1"] + Command.place
            try register(node, "h1", ["--meta", "weight=20", "--app-version", "v1"])
            let fetched = try Command.run(["fetch", "demo.app", "--env", "dev"], node)
            #expect(
                fetched.lines == [
                    "APP       ZONE   HOSTNAME  STATE    WEIGHT  VERSION  ADDRS",
                    "demo.app  sh001  h1        serving  20      v1       http://h:80",
                ])
            #expect(
                try Command.run(["set", "--status", "waiting", "--meta", "a=b=c"] + key, node).code
                    == 0)
            let json = try Command.run(
                ["fetch", "demo.app", "--env", "dev", "--status", "waiting", "--json"], node)
            let instance = try JSON(Array(json.output.utf8))["demo.app"]["instances"]["sh001"][0]
            #expect(try instance["metadata"]["a"].string == "b=c")
            #expect(try instance["metadata"]["weight"].string == "20")
            #expect(try Command.run(["cancel"] + key, node).code == 0)
            #expect(try node.hostnames() == [])
        }

        @Test func `an address without a scheme is written, and a weight of 0 is refused`() throws {
            let node = try NodeProcess()
            let key = ["demo.app", "h1"] + Command.place
            let register = try Command.run(["register", "--addr", "h:1"] + key, node)
            #expect(register.code == 0 && !register.errors.contains("warning"))
            let set = try Command.run(["set", "--meta", "weight=0"] + key, node)
            #expect(set.code == 64 && set.errors.contains("use discovery drain"))
            let text = try node.get(NodeProcess.fetch("demo.app")).text
            #expect(text.contains(#""addrs":["h:1"]"#) && !text.contains("weight"))
        }

        @Test func `a misnamed variable does not send a command to the default node`() throws {
            let node = try NodeProcess()
            let misnamed = ["DISCOVERY_SERVER": node.clientAddress]
            let alone = try FinishedCommand(["nodes"], misnamed)
            #expect(alone.code == 4 && alone.errors.contains("use DISCOVERY_NODES"))
            let flag = try FinishedCommand(["nodes", "--server", node.clientAddress], misnamed)
            #expect(flag.code == 0 && flag.errors.isEmpty)
        }

        @Test func `exit codes tell scripts what happened, and the sentence tells people`() throws {
            let node = try NodeProcess()
            let key = ["demo.app", "h1"] + Command.place
            let none = try Command.run(["fetch", "nope", "--env", "dev"], node)
            #expect((none.code, none.errors) == (1, "no instances of nope in env dev\n"))
            #expect(try Command.run(["cancel"] + key, node).code == 1)
            // Defect: a missing instance ended `set` with the code for a refusal.
            #expect(try Command.run(["set", "--meta", "a=b"] + key, node).code == 1)
            let refused = try Command.run(
                ["cancel", "a\u{1}", "h"]
                    + Command.place, node)
            #expect(refused.code == 2)
            #expect(
                refused.errors
                    == "the registry answered -400: appid must not contain control characters\n")
            let port = try ReservedPort()
            defer { withExtendedLifetime(port) {} }
            let away = try Command.run(["nodes", "--server", "127.0.0.1:\(port.number)"])
            #expect(away.code == 3)
            #expect(away.errors == "127.0.0.1:\(port.number): cannot connect: Connection refused\n")
            let wrong = try Command.run(["nodes", "--server", "nowhere"])
            #expect(wrong.code == 4)
            #expect(
                wrong.errors
                    == "--server or DISCOVERY_NODES is \"nowhere\"; it must be an address like "
                    + "\"10.0.0.1:7171\" or \"https://10.0.0.1:7443\"\n")
            #expect(try Command.run(["fetch"]).code == 64)
            #expect(try Command.run(["set"] + key, node).code == 64)
            // What answers with JSON is no registry yet.
            let admin = try Command.run(["nodes", "--server", "127.0.0.1:\(node.adminPort)"])
            #expect(admin.code == 2)
            #expect(
                admin.errors
                    == "the registry answered 404: no such page; the pages are / (the dashboard) "
                    + "/metrics /metrics/apps /livez /readyz /clients /backup\n")
            try register(node, "h2", ["--status", "waiting"])
            #expect(try Command.run(["fetch", "demo.app", "--env", "dev"], node).code == 1)
            let lacking = try Command.run(["fetch", "a"], node)
            #expect(lacking.code == 4)
            #expect(
                lacking.errors == "give --env, or set the environment variable DEPLOY_ENV\n")
        }

        @Test func `apps are listed with their instances and zones`() throws {
            let node = try NodeProcess()
            try register(node, "h1")
            try register(node, "h2", ["--status", "waiting"])
            #expect(
                try Command.run(["apps"], node).lines == [
                    "APP              ENV  SERVING  OTHER  ZONES",
                    "demo.app         dev  1        1      sh001",
                    "infra.discovery  dev  1        0      sh001",
                ])
            let json = try JSON(Array(try Command.run(["apps", "--json"], node).output.utf8))
            #expect(try json[0]["waiting"].int == 1)
            #expect(try Command.run(["apps", "--env", "uat"], node).code == 1)
        }

        @Test func `of several nodes the first that answers is asked`() throws {
            let node = try NodeProcess()
            let port = try ReservedPort()
            defer { withExtendedLifetime(port) {} }
            let ended = try Command.run(
                ["nodes", "--server", "127.0.0.1:\(port.number),127.0.0.1:\(node.port)"])
            #expect(
                ended.lines.last?.split(separator: " ").map(String.init)
                    == ["127.0.0.1:\(node.port)", "sh001", "yes"])
        }

        @Test func `balance shows who gets how much`() throws {
            let node = try NodeProcess()
            try register(node, "h1", ["--meta", "weight=20"])
            try register(node, "h2")
            let ended = try Command.run(["balance", "demo.app"] + Command.place, node)
            #expect(
                ended.lines == [
                    "ZONE   HOSTNAME  WEIGHT  SHARE   ADDRS",
                    "sh001  h1        20      66.7 %  http://h:80",
                    "sh001  h2        10      33.3 %  http://h:80",
                ])
        }

        @Test func `top shows what nodes do, and which of them does not answer`() throws {
            let group = try NodeGroup(["sh001", "sh002"])
            try group.waitUntilMet()
            let node = try group[0]
            #expect(try node.register("h1").code == 0)
            #expect(try node.register("h2", [("status", "2")]).code == 0)
            #expect(try eventually { try node.metric("discovery_peer_queue") == 0 })
            let poller = try node.hold(latest: try node.latest())
            #expect(try node.holds(1))
            let port = try ReservedPort()
            defer { withExtendedLifetime(port) {} }
            let ports = [try group[0].adminPort, try group[1].adminPort, port.number]
            let addresses = ports.map { "127.0.0.1:\($0)" }
            let ended = try Command.run(
                ["top", "--once", "--admin", addresses.joined(separator: ",")])
            #expect(ended.code == 3)
            let rows = ended.lines.map { $0.split(separator: " ").map(String.init) }
            // The instances of infra.discovery, both nodes, are among those that are up.
            #expect(rows[1].prefix(7) == [addresses[0], "sh001", "2", "3", "1", "0", "1"])
            #expect(rows[1].last == "serves")
            let peer = try #require(rows.first { $0.count > 1 && $0[1] == group.seats[1].address })
            #expect(
                peer.dropLast()
                    == [
                        addresses[0], group.seats[1].address, "sh002", "own", "yes", "0", "0", "ms",
                    ]
            )
            // A comparison that overlapped a registration has counted it as divergent.
            #expect(peer.last.flatMap { Int($0) }.map { $0 <= 2 } == true)
            #expect(ended.lines.last == "\(addresses[2]): cannot connect: Connection refused")
            #expect(
                try Command.run(["top", "--once", "--admin", addresses[2]]).code == 3)
            poller.close()
        }

        @Test func `what is exported can be imported, and diff says that it is the same`() throws {
            let (one, two) = (try NodeProcess(), try NodeProcess())
            let addresses = ["127.0.0.1:\(one.port)", "127.0.0.1:\(two.port)"]
            try register(one, "h1", ["--meta", "a=\"<&>\n", "--status", "waiting"])
            try register(one, "h2", ["--addr", "grpc://h:90"])
            let exported = try Command.run(["export"], one)
            #expect(exported.lines.count == 2)
            let differing = try Command.run(["diff"] + addresses)
            #expect(differing.code == 1)
            #expect(
                differing.lines == ["- dev demo.app sh001 h1", "- dev demo.app sh001 h2"])
            let json = try Command.run(["diff", "--json"] + addresses).lines
            #expect(try json.map { try JSON(Array($0.utf8))["second"].isNull } == [true, true])
            let folder = try TemporaryFolder()
            try folder.write("x", exported.output)
            #expect(
                try Command.run(["import", folder.path(of: "x")], two).output
                    == "registered 2 instances\n")
            // Defect: the second time, the living instances of the target got old data.
            #expect(
                try Command.run(["import", folder.path(of: "x")], one).output
                    == "registered 0 instances; skipped 2 that were already registered\n")
            // A node's answer about everything may be a second old.
            #expect(try eventually { try Command.run(["export"], two).lines.count == 2 })
            // The versions are those of the new registrations.
            let after = try Command.run(["diff"] + addresses)
            #expect(after.lines.count == 2)
            #expect(
                after.lines.allSatisfy {
                    $0.hasPrefix("~ ") && $0.contains(": dirty_timestamp ") && !$0.contains(",")
                })
            #expect(try Command.run(["diff", addresses[0], addresses[0]]).code == 0)
            try folder.write("bad", exported.output + "{\"appid\":1}\n")
            let bad = try Command.run(["import", folder.path(of: "bad")], two)
            #expect(bad.code == 4)
            #expect(
                bad.errors
                    == "\(folder.path(of: "bad")): line 3: addrs is missing; it must be a list "
                    + "like [\"http://10.0.0.1:80\"]; give the output of discovery export\n")
        }

        @Test func `an export is filtered by env, read from the input, and stopped by a refusal`()
            throws
        {
            let node = try NodeProcess()
            // What Unicode takes for the end of a line is none of NDJSON.
            try register(node, "h1", ["--meta", "a=b\u{85}c\u{2028}d"])
            try register(node, "h2", env: "uat")
            let exported = try Command.run(["export", "--env", "dev"], node)
            #expect(exported.lines.count == 1)
            let folder = try TemporaryFolder()
            try folder.write("x", exported.output + "\n \r\n")
            let other = try NodeProcess()
            let imported = try Command.run(["import", "-"], other, input: folder.path(of: "x"))
            #expect(imported.output == "registered 1 instance\n")
            let shown = try Command.run(["fetch", "demo.app", "--env", "dev", "--json"], other)
            let instance = try JSON(Array(shown.output.utf8))["demo.app"]["instances"]["sh001"][0]
            #expect(try instance["metadata"]["a"].string == "b\u{85}c\u{2028}d")
            // The second of three is one that the registry does not take.
            let many = (1...100).map { #""http://h:\#($0)","# }.joined()
            let bad = exported.output.replacing(#""addrs":["#, with: #""addrs":["# + many)
            try folder.write("y", exported.output + bad + exported.output)
            let ended = try Command.run(["import", folder.path(of: "y")], try NodeProcess())
            #expect(ended.code == 2)
            #expect(
                ended.errors.hasPrefix(
                    "\(folder.path(of: "y")): line 2: the import stopped at dev demo.app sh001 "
                        + "h1; instances registered before it: 1\n"))
        }

        @Test func `bilibili nodes write null, and differ by nothing for it`() throws {
            func all(_ metadata: String, _ addrs: String) -> String {
                #"{"code":0,"data":{"a":[{"env":"dev","appid":"a","zone":"z","hostname":"h","#
                    + #""status":1,"addrs":\#(addrs),"metadata":\#(metadata)}]},"message":"0"}"#
            }
            let nodes = [
                try BilibiliPeer(all: all("null", "null")),
                try BilibiliPeer(all: all("{}", "[]")),
                try BilibiliPeer(all: all(#"{"a":"b"}"#, "[]")),
            ]
            #expect(try Command.run(["diff", nodes[0].address, nodes[1].address]).code == 0)
            let ended = try Command.run(["diff", nodes[0].address, nodes[2].address])
            #expect(ended.code == 1)
            #expect(ended.output == "~ dev a z h: metadata {} {\"a\":\"b\"}\n")
        }

        @Test func `a node that is protected, or none at all, is not the last word`() throws {
            let (node, protected) = (try NodeProcess(), try BilibiliPeer())
            protected.answer { _ in #"{"code":-500,"message":"-500","ttl":1}"# }
            try register(node, "h1")
            // The admin address answers 404, as a proxy would.
            for other in [protected.address, "127.0.0.1:\(node.adminPort)"] {
                let ended = try Command.run(
                    [
                        "fetch", "demo.app", "--env", "dev", "--server",
                        "\(other),127.0.0.1:\(node.port)",
                    ])
                #expect(ended.code == 0 && ended.lines.count == 2)
            }
            // And where no other one answers what HTTP said is said.
            let admin = "127.0.0.1:\(node.adminPort)"
            let ended = try Command.run(["nodes", "--server", "\(admin),\(admin)"])
            #expect(ended.code == 2 && ended.errors.hasPrefix("the registry answered 404: "))
        }

        @Test func `programs read JSON`() throws {
            let node = try NodeProcess()
            try register(node, "h1")
            let key = ["demo.app", "h1"] + Command.place
            func json(_ words: [String]) throws -> JSON {
                try JSON(Array(try Command.run(words + ["--json"], node).output.utf8))
            }
            #expect(try json(["nodes"])[0]["zone"].string == "sh001")
            #expect(try json(["balance", "demo.app"] + Command.place)["total_weight"].int == 10)
            #expect(try json(["set", "--status", "waiting"] + key)["code"].int == 0)
            #expect(try json(["cancel"] + key)["code"].int == 0)
            #expect(try json(["register", "--addr", "http://h:1"] + key)["code"].int == 0)
        }

        @Test func `thousands of instances move from one node to another`() throws {
            let (one, two) = (try NodeProcess(), try NodeProcess())
            let count = 1_000
            let lines = (0..<count).map { number in
                #"{"env":"dev","zone":"sh001","appid":"app\#(number % 7)","#
                    + #""hostname":"h\#(number)","addrs":["http://10.0.0.1:\#(number + 1)"],"#
                    + #""status":1,"region":"sh","version":"","#
                    + #""metadata":{"weight":"\#(number + 1)"}}"#
            }
            let folder = try TemporaryFolder()
            func move(_ name: String, to node: NodeProcess) throws {
                #expect(
                    try Command.run(["import", folder.path(of: name)], node).output
                        == "registered \(count) instances\n")
            }
            /// What is registered does not tell when.
            func exported(from node: NodeProcess) throws -> [String] {
                try Command.run(["export"], node).lines.map {
                    $0.replacing(/"[a-z]+_timestamp":[0-9]+,?/, with: "")
                }.sorted()
            }
            try folder.write("x", lines.joined(separator: "\n"))
            try move("x", to: one)
            // A node's answer about everything may be a second old.
            #expect(try eventually { try exported(from: one).count == count })
            try folder.write("y", try Command.run(["export"], one).output)
            try move("y", to: two)
            let (left, right) = (try exported(from: one), try exported(from: two))
            #expect(left == right && Set(left).count == count)
        }
    }
}
