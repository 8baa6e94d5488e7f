import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// `discovery split` and `warm-up` with real nodes.
    @Suite(.serialized) struct SplitCommandTests: RunsCommandLines {
        private static let canary = "split set demo.app --env dev --to 2=5"
        private static let polls =
            "/discovery/polls?env=dev&hostname=web-1&appid=demo.app&latest_timestamp=0"

        /// Registers `a`, `b` and `c` with version 1, and `d` with version 2.
        private func fill(_ node: NodeProcess) throws {
            for (index, host) in ["a", "b", "c", "d"].enumerated() {
                let fields = [
                    ("version", host == "d" ? "2" : "1"), ("addrs", "http://10.0.0.\(index):80"),
                    ("metadata", #"{"weight":"10"}"#),
                ]
                #expect(try node.register(host, fields).code == 0)
            }
        }

        /// The values of all members of this name, in the order of the text.
        private func numbers(_ name: String, in text: String) -> [Int] {
            text.components(separatedBy: "\"\(name)\":").dropFirst().compactMap {
                Int($0.drop { $0 == "\"" }.prefix(while: \.isNumber))
            }
        }

        private func polledWeights(_ node: NodeProcess) throws -> [Int] {
            numbers("weight", in: try node.get(Self.polls).text)
        }

        @Test func `a release goes from 5 percent to a rollback at all nodes`() throws {
            let group = try NodeGroup(["sh001", "sh001", "sh002"])
            try group.waitUntilMet()
            try fill(group[0])
            for node in group.nodes { #expect(try eventually { try node.upHosts.count == 4 }) }
            let dry = try run(Self.canary + " --dry-run", group[1])
            #expect(dry.contains("sh001 1 3 75.0 % 95.0 %\nsh001 2 1 25.0 % 5.0 %"))
            #expect(try polledWeights(group[1]) == [10, 10, 10, 10])
            #expect(
                try run(Self.canary, group[2]).hasPrefix("split of dev/demo.app: 5 % to version 2"))
            for node in group.nodes {
                #expect(try polledWeights(node) == [1_000, 1_000, 1_000, 158])
            }
            #expect(
                try run("balance demo.app --env dev --zone sh001", group[0]).contains("158 5.0 %"))
            let page = try group[0].adminPage("/ui/apps?app=demo.app").text
            #expect(page.contains(#"{"from":"sh001","shares":[950,50]}"#))

            try run("split set demo.app --env dev --to 2=0%", group[0])
            for node in group.nodes { #expect(try node.upHosts == ["a", "b", "c"]) }
            #expect(try run("why demo.app d --env dev", group[1]).contains("d is excluded"))
            #expect(try run("schedule list", group[1]).contains("0 % to version 2, 1 instance out"))
            #expect(try run("events --since 1h --kind rules", group[1]).contains("version 2=0"))
            let next = try run("split update demo.app --env dev --to 3=0", group[2])
            #expect(next.contains("0 % to version 2, 0 % to version 3"))
            #expect(
                try run("schedule list", group[2]).contains(
                    "warning: split of dev/demo.app: no instance has version 3"))
            #expect(try run("export", group[2]).ranges(of: #""status":1"#).count == 4)
            try run("split clear demo.app --env dev", group[1])
            #expect(try polledWeights(group[0]) == [10, 10, 10, 10])
            try run("split clear demo.app --env dev", group[1], code: 1)
        }

        @Test func `every protocol has the weights, and nothing that is written back has`() throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            try fill(node)
            let (consul, eureka) = ("/v1/health/service/demo.app", "/eureka/apps/DEMO.APP")
            func bodies() throws -> [String] {
                let texts = try [Self.polls, consul, eureka].map { try node.get($0).text }
                return texts.map { $0.replacing(/"(latest|renew)_timestamp":\d+/, with: "") }
            }
            let (before, exported) = (try bodies(), try run("export", node))
            try run("warm-up set demo.app --env dev --over 1h", node)
            try run("split set demo.app --env dev --to 2=25", node)
            #expect(try bodies().dropFirst() == before.dropFirst(), "no share has changed")
            try run("warm-up clear demo.app --env dev", node)
            try run(Self.canary, node)
            let shaped = [19, 19, 19, 3]
            #expect(try node.get(Self.polls).text.contains(#""discovery.weight":"10 158""#))
            for name in ["Passing", "weight"] {
                #expect(numbers(name, in: try node.get(consul).text) == shaped)
            }
            #expect(try node.get(eureka).text.contains("<weight>3</weight>"))
            #expect(try node.get("/eureka/apps").text.contains("<weight>3</weight>"))
            for (agent, weight) in [("lua-resty-http/0.17.2 (Lua)", "3"), ("Steeltoe", #""3""#)] {
                let headers = ["User-Agent: \(agent)", "Accept: application/json"]
                let request = HTTPRequest.head("GET", "/eureka/apps", headers) + "\r\n"
                #expect(try node.connect().exchange(request).text.contains(#""weight":\#(weight)"#))
            }
            let envoy = try node.post(
                "/v3/discovery:endpoints", #"{"resource_names":["demo.app"]}"#)
            #expect(envoy.text.contains(/"load_?[bB]alancing_?[wW]eight":158\b/))
            for target in [NodeProcess.fetch("demo.app"), "/discovery/fetch/all"] {
                #expect(
                    !(try node.get(target).text.contains(/"weight":"(1000|158)"|discovery\.weight/))
                )
            }
            #expect(try run("export", node) == exported)
            try run("split clear demo.app --env dev", node)
            #expect(try bodies() == before)
        }

        @Test func `a preview names the consumers that ignore weights`() throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            try fill(node)
            for (source, target) in [
                (UInt8(2), NodeProcess.fetch("demo.app")), (3, "/v1/health/service/demo.app"),
                (4, "/discovery/balance?env=dev&appid=demo.app&zone=sh001"),
                (5, "/eureka/apps/DEMO.APP"),
            ] {
                #expect(
                    try node.connect(source: source).exchange(HTTPRequest.get(target)).status == 200
                )
            }
            let split = try run(Self.canary + " --dry-run", node)
            #expect(split.contains("ignore weights: 127.0.0.2 (bilibili)\n"))
            #expect(split.contains("uses weights: 127.0.0.3 (consul), 127.0.0.5 (eureka)\n"))
            let schedule = try run(
                "schedule set demo.app --env dev --from sh001 --to sh001=1", node)
            #expect(schedule.contains("ignore weights: 127.0.0.5 (eureka)\n"))
            #expect(!(try run("split set demo.app --env dev --to 2=0", node).contains("weights")))
        }

        @Test func `a split and a step of a warm-up outlive a kill, and are in a backup`() throws {
            let folder = try TemporaryFolder()
            func start(_ name: String) throws -> NodeProcess {
                try NodeProcess(flags: ["--store", folder.path(of: name)])
            }
            var node = try start("store")
            try fill(node)
            try run(Self.canary, node)
            #expect(try run("warm-up set demo.app --env dev --over 1h", node).contains("over 1h"))
            #expect(try node.register("a", [("version", "1.1"), ("metadata", "{}")]).code == 0)
            #expect(try polledWeights(node) == [125, 1_000, 1_000, 112])
            try node.waitUntilSaved()
            #expect(node.stop(SIGKILL) != .none)
            node = try start("store")
            #expect(try polledWeights(node) == [125, 1_000, 1_000, 112])
            let file = folder.path(of: "backup")
            let backup = ["backup", file, "--admin", "127.0.0.1:\(node.adminPort)"]
            #expect(try Command.run(backup).output.contains("2 traffic rules"))
            let restore = ["restore", file, "--store", folder.path(of: "copy")]
            #expect(try Command.run(restore).code == 0)
            node = try start("copy")
            #expect(try polledWeights(node) == [125, 1_000, 1_000, 112])
            try run("warm-up clear demo.app --env dev", node)
            #expect(try polledWeights(node) == [1_000, 1_000, 1_000, 158])
        }

        @Test func `a mistake gets its cause, and changes nothing`() throws {
            let node = try NodeProcess()
            try fill(node)
            for (route, form, cause) in [
                ("split", "shares=2=2.5", "whole percentage"), ("split", "shares=2", "like 2=5"),
                ("split", "shares=2=60,1=60", "add up to 120 %"),
                ("split", "shares=2=1,2=1", "twice"),
                ("split", "shares=2=5&by=track", "like meta.track"),
                ("split", "", "shares is required"),
                ("split", "shares=2=5&seconds=60", "seconds is no parameter"),
                ("split", "shares=2=5&dryrun=true", "unknown parameter"),
                ("split", "shares=v2=5", "(the app has 1, 2)"),
                ("split/update", "revoke=true", "revoke is no parameter"),
                ("warm-up", "seconds=5", "from 30 to 3600"),
                ("warm-up", "seconds=60&all_apps=true", "either appid or all_apps"),
            ] {
                let reply = try node.post("/discovery/\(route)", "env=dev&appid=demo.app&\(form)")
                #expect(try reply.code == -400 && reply.message.contains(cause), "\(form)")
            }
            try run("warm-up set demo.app --over 5s", node, code: 64)
            try run("split set demo.app", node, code: 64)
            try run("schedule list", node, code: 1)
        }
    }
}
