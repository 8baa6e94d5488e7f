import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// `discovery schedule` and `evacuate` with real nodes.
    @Suite(.serialized) struct TrafficCommandTests: RunsCommandLines {
        private static let rule =
            "schedule set demo.app --env dev --from sh001 --to sh001=3,sh002=1"
        private static let evacuation = "evacuate --zone sh001 --for 1h --reason power"

        private func fill(_ node: NodeProcess) throws {
            #expect(try node.register("a").code == 0)
            let far = [("zone", "sh002"), ("addrs", "http://10.0.0.2:80")]
            #expect(try node.register("b", far).code == 0)
            #expect(try node.register("c", [("appid", "lonely")]).code == 0)
        }

        @Test func `a traffic rule at one node is in force at all, and the commands name it`()
            throws
        {
            let group = try NodeGroup(["sh001", "sh001", "sh002"])
            try group.waitUntilMet()
            try fill(group[0])
            for node in group.nodes {
                #expect(try eventually { try node.hostnames("lonely") == ["c"] })
            }
            let dry = try run(Self.rule + " --dry-run", group[0])
            #expect(dry.contains("dev/demo.app sh001 sh001 100.0 % sh001 75.0 %, sh002 25.0 %"))
            try run("schedule list", group[0], code: 1)
            let given = try run(Self.rule + " --reason canary", group[2])
            #expect(
                group.seats.allSatisfy { given.contains($0.address) } && !given.contains("unreach"))
            let balance = try run("balance demo.app --env dev --zone sh001", group[1])
            #expect(balance.contains("75.0 %"))
            #expect(
                balance.contains("from sh001: sh001=3,sh002=1; by 127.0.0.1, with no end: canary")
            )

            #expect(try run(Self.evacuation + " --dry-run", group[1]).contains(/lonely .*exempt/))
            try run(Self.evacuation + " --zone sh002", group[1], code: 64)
            #expect(try group[1].upHosts == ["a", "b"])
            let evacuated = try run(Self.evacuation, group[1])
            #expect(evacuated.hasPrefix("evacuation of zone sh001: 1 instance out, until"))
            #expect(evacuated.contains("dev/lonely is exempt: it has no other instance"))
            for node in group.nodes { #expect(try node.upHosts == ["b"]) }
            #expect(try run("export", group[2]).ranges(of: #""status":1"#).count == 3)
            #expect(
                try run("why demo.app a --env dev", group[2]).contains("zone sh001 keeps it out"))
            #expect(try run("why lonely c --env dev", group[2]).contains("exempts this app"))
            #expect(try run("schedule list", group[0]).contains("1 instance out, 1 app exempt"))
            let second = try run("evacuate --machine 10.0.0.2 --for 1m --reason disk", group[0])
            #expect(second.contains("dev/demo.app is exempt: an earlier evacuation has taken"))
            #expect(try group[0].metric("discovery_instances_evacuated") == 1)
            #expect(try group[0].adminPage("/ui/overview").text.contains(#""reason":"power""#))

            for line in ["evacuate --machine 10.0.0.2 --end", "evacuate --zone sh001 --end"] {
                try run(line, group[2])
            }
            try run("schedule clear demo.app --env dev", group[0])
            #expect(try group[1].upHosts == ["a", "b"])
            try run("schedule list", group[1], code: 1)
        }

        @Test func `rules outlive a kill, and are in a backup`() throws {
            let folder = try TemporaryFolder()
            func start(_ name: String) throws -> NodeProcess {
                try NodeProcess(flags: ["--store", folder.path(of: name)])
            }
            var node = try start("store")
            try fill(node)
            try node.waitUntilSaved()
            for line in [Self.rule, Self.evacuation] { try run(line, node) }
            let (listed, file) = (try run("schedule list", node), folder.path(of: "backup"))
            #expect(node.stop(SIGKILL) != .none)
            node = try start("store")
            #expect(try node.upHosts == ["b"])
            let backup = ["backup", file, "--admin", "127.0.0.1:\(node.adminPort)"]
            #expect(try Command.run(backup).output.contains("2 traffic rules"))
            let copy = ["--store", folder.path(of: "copy")]
            #expect(try Command.run(["restore", file] + copy).code == 0)
            node = try start("copy")
            #expect(try node.upHosts == ["b"] && run("schedule list", node).count == listed.count)
        }

        @Test func `every protocol shows an evacuation`() throws {
            let node = try NodeProcess(NodeProcess.foreignProtocols)
            try fill(node)
            try run("evacuate --machine 10.0.0.1 --for 1h --reason disk", node)
            let consul = try node.get("/v1/health/service/demo.app?dc=sh001").json.list
            #expect(consul.isEmpty)
            let eureka = try node.get("/eureka/apps/DEMO.APP").text
            #expect(eureka.contains("OUT_OF_SERVICE") && eureka.contains("<status>UP"))
            let envoy = try node.post(
                "/v3/discovery:endpoints", #"{"resource_names":["demo.app"]}"#
            ).text
            #expect(envoy.contains("10.0.0.2") && !envoy.contains("10.0.0.1"))
        }

        /// Defect: the Go SDK panics if a rule names a zone that has no instance.
        @Test(arguments: ["array", "object"])
        func `clients are shown only the zones of a rule that take traffic`(shape: String) throws {
            let node = try NodeProcess("scheduler.shape = \"\(shape)\"")
            try fill(node)
            func scheduler() throws -> String {
                let text = try node.get(NodeProcess.fetch("demo.app")).text
                return text.firstRange(of: #""scheduler""#).map { String(text[$0.lowerBound...]) }
                    ?? ""
            }
            let given = try run(Self.rule + ",sh003=0 --force", node)
            #expect(given.contains("scheduler.shape is \"\(shape)\""))
            #expect(try scheduler().contains("sh002") && !scheduler().contains("sh003"))
            #expect(try node.cancel("b", [("zone", "sh002")]).code == 0)
            #expect(try scheduler().contains("sh001") && !scheduler().contains("sh002"))
        }

        @Test(arguments: ["auto", "array"])
        func `no command sends the Go SDK a shape that nobody has chosen`(shape: String) throws {
            let node = try NodeProcess("scheduler.shape = \"\(shape)\"")
            try fill(node)
            #expect(try run(Self.rule, node).contains("shape is set") == (shape == "auto"))
            let target = "/discovery/polls?env=dev&hostname=c&appid=demo.app&latest_timestamp=0"
            let shown = try ["blademastergo1.21 host app", "go-resty/2.7.0"].map { agent in
                let text = try node.get(target, ["User-Agent: \(agent)"]).text
                #expect(text.contains("10.0.0.2"))
                return text.contains(#""scheduler""#)
            }
            #expect(shown == [shape == "array", true])
        }

        @Test func `a spill-over shows in the list and in the metrics, and is audited`() throws {
            let guarded = try GuardedNode(mode: "off")
            let node = guarded.node
            try fill(node)
            #expect(try node.register("a", [("metadata", #"{"weight":"1"}"#)]).code == 0)
            let given = try run("schedule set --all-apps --env dev --spill-over 50%", node)
            #expect(given.contains("sh001 100.0 % sh001 36.4 %, sh002 63.6 %"))
            #expect(try node.metric("discovery_apps_spilling", ["zone": "sh001"]) == 1)
            #expect(
                try run("schedule list demo.app --env dev", node).contains("spill over from sh001"))
            #expect(guarded.audits("spill-over of all apps in dev", "percent", "done"))
            try run("schedule clear --all-apps --env dev", node)
            #expect(try node.metric("discovery_traffic_orders") == 0)
        }

        @Test func `a mistake is named, and changes nothing`() throws {
            let node = try NodeProcess()
            try fill(node)
            let set = "schedule set demo.app --env dev "
            for (line, code, cause) in [
                (set + "--from sh001 --to sh001=0,sh002=0", 2, "all weights are 0"),
                (set + "--from sh001 --to sh001=1,sh02=1", 2, "zone sh02 (there are sh001, sh002)"),
                (set + "--from sh001 --to sh001:1", 2, "like sh001=3"),
                (set + "--from sh001 --to sh001=1 --to sh001=2", 2, "twice"),
                (set + "--spill-over 101", 2, "from 0 to 100"),
                (set + "--from sh001", 64, "either --from and --to"),
                ("evacuate --zone sh01 --for 1h --reason r", 2, "give --force"),
                ("evacuate --zone sh001 --for 1h", 64, "--for and --reason"),
                ("evacuate --zone sh001 --end", 1, "no such evacuation"),
            ] as [(String, Int32, String)] {
                #expect(try run(line, node, code: code).contains(cause), "\(line)")
            }
            for (more, cause) in [
                ("dryrun=true", "no parameter dryrun"), ("dry_run=yes", "true or false"),
                ("dry_run", "true or false"), ("machine=", "machine is empty"),
                ("env=dev", "all envs"),
            ] {
                let reply = try node.post(
                    "/discovery/evacuate", "zone=sh001&seconds=9&reason=r&" + more)
                #expect(try reply.code == -400 && reply.text.contains(cause), "\(more)")
            }
            try run("schedule list", node, code: 1)
        }
    }
}
