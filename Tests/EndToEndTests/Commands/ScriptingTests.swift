import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// What scripts rely on: waiting, searching, and commands that can be repeated.
    @Suite(.serialized) struct ScriptingTests {
        private let node: NodeProcess
        private let folder: TemporaryFolder

        init() throws {
            folder = try TemporaryFolder()
            node = try NodeProcess(
                NodeProcess.allowsLoopback + "\n[scheduler]\nfolder = \"\(folder.path)\"\n")
        }

        @discardableResult
        private func run(_ line: String, env: Bool = true) throws -> Command.Ended {
            let words = line.split(separator: " ").map(String.init)
            return try Command.run(words + (env ? ["--env", "dev"] : []), node)
        }

        private func json(_ line: String, env: Bool = true) throws -> JSON {
            try JSON(Array(run(line + " --json", env: env).output.utf8))
        }

        private func register(_ host: String, _ changes: (String, String)...) throws {
            try #require(try node.register(host, changes).code == 0)
        }

        @Test func `wait is woken by the instance that it lacks`() throws {
            try register("a")
            let words = ["wait", "demo.app", "--env", "dev", "--healthy", "2"]
            let waiting = try Command.start(words, node)
            #expect(try node.holds(1))
            try register("b")
            #expect(waiting.waitForEnd(within: 20) == .exited(0))
        }

        @Test func `wait counts healthy instances at 0 %, and says why others do not count`() throws
        {
            let closed = try ReservedPort()
            try register("old")
            #expect(try run("split set demo.app --to 2=0").code == 0)
            try register("ready", ("version", "2"))
            try register("starting", ("version", "2"), ("status", "2"))
            try register(
                "broken", ("version", "2"), ("addrs", "http://\(closed.address)"),
                ("metadata", #"{"discovery.check":"tcp interval=1s failures=1"}"#))
            #expect(try eventually { try run("fetch --state failing").code == 0 })
            #expect(try run("wait demo.app --app-version 2 --timeout 0").code == 0)
            let late = try run("wait demo.app --app-version 2 --healthy 2 --timeout 0.3s")
            #expect(late.code == 1 && late.errors.contains("2: 0 serving, 1 excluded, wanted: 2"))
            #expect(late.errors.contains("starting in sh001 is waiting"), "\(late.errors)")
            #expect(late.errors.contains(/broken in sh001 is failing: .*refuses/), "\(late.errors)")
        }

        @Test(arguments: [
            ("--address 10.1.2.3", ["a", "b"]), ("--address 10.1.2.3:81", ["b"]),
            ("--address http://10.1.2.3/health", ["a"]), ("--address FD00::1", ["d"]),
            ("--address [fd00::1]:80", ["d"]), ("--address 10.1.2", []), ("--app-version 2", ["c"]),
            ("--state waiting,failing", ["b"]), ("--address 10.1.2.3 --status up", ["a"]),
            ("other --address 10.1.2.3", ["b"]),
        ])
        func `a search finds exactly its instances, in all apps`(flags: String, hosts: [String])
            throws
        {
            try register("a", ("addrs", "http://10.1.2.3:80"))
            try register("b", ("appid", "other"), ("addrs", "grpc://10.1.2.3:81"), ("status", "2"))
            try register("c", ("addrs", "http://10.1.2.30:80"), ("version", "2"))
            try register("d", ("addrs", "http://[fd00::1]:80"))
            let found = try run("fetch \(flags)")
            #expect(found.lines.dropFirst().map { String($0.split(separator: " ")[2]) } == hosts)
            #expect(found.code == (hosts.isEmpty ? 1 : 0))
        }

        @Test func `a search finds only what the caller may read`() throws {
            let guarded = try GuardedNode(rights: "[others]\nread = [\"dev/demo.open\"]\n")
            for app in ["demo.open", "demo.closed"] {
                let token = ["Discovery-Token: \(GuardedNode.token)"]
                let form = Form.register("h", [("appid", app)])
                #expect(try guarded.node.post("/discovery/register", form, token).code == 0)
            }
            let found = try guarded.node.get("/discovery/search?env=dev&address=10.0.0.1")
            #expect(try found.json["data"].keys == ["demo.open"])
        }

        @Test func `an instance's JSON has its state`() throws {
            for host in ["a", "b"] { try register(host) }
            _ = try node.drain("b")
            let all = try json("fetch demo.app --status all")["demo.app"]["instances"]["sh001"].list
            #expect(try all.map { try $0["state"].string } == ["serving", "drained"])
        }

        @Test func `an import can be repeated, and corrects only what differs`() throws {
            func line(_ host: String, port: Int) -> String {
                #"{"env":"dev","appid":"demo.app","zone":"sh001","hostname":"\#(host)","status":1,"#
                    + #""addrs":["tcp://10.0.0.5:\#(port)"],"metadata":{"weight":5}}"# + "\r\n"
            }
            let files = try TemporaryFolder()
            let command = "import \(files.path(of: "db"))"
            try files.write("db", line("a", port: 1) + line("b", port: 1))
            #expect(try json(command + " --update", env: false)["registered"].int == 2)
            _ = try node.drain("b")
            try files.write("db", line("a", port: 2) + line("b", port: 1))
            #expect(try run(command, env: false).errors.contains("1 skipped instance differs"))
            let preview = try run(command + " --update --dry-run", env: false).lines
            #expect(preview.count == 2 && preview[0].hasSuffix(#"-> ["tcp://10.0.0.5:2"]"#))
            let updated = try (0..<2).map { _ in
                try json(command + " --update", env: false)["updated"].int
            }
            #expect(updated == [1, 0])
            try files.write("db", line("a", port: 2) + "\n" + line("a", port: 3))
            let twice = try run(command + " --update", env: false)
            #expect(twice.code == 4 && twice.errors.contains(/line 3: .* in line 1 too/))
        }

        @Test func `set and cancel look in other zones, but do not go on to a namesake`() throws {
            for (host, zone) in [
                ("far", "b"), ("both", "sh001"), ("both", "b"), ("two", "b"), ("two", "c"),
            ] {
                try register(host, ("zone", zone))
            }
            #expect(try run("cancel demo.app far --zone sh001").code == 1)
            #expect(try run("set demo.app far --meta a=b").code == 0)
            #expect(try run("cancel demo.app far").code == 0)
            #expect(try run("cancel demo.app both").code == 0)
            for number in 0..<210 { try register("h\(number)") }
            for number in 0..<210 { #expect(try node.cancel("h\(number)").code == 0) }
            let again = try run("cancel demo.app both")
            #expect(again.code == 1 && again.errors.contains("with --zone b"), "\(again.errors)")
            #expect(try run("cancel demo.app two").errors.contains("several zones"))
            #expect(try node.hostnames() == ["both", "two", "two"])
        }

        @Test(arguments: [
            "cancel demo.app b", "undrain demo.app a", "split clear demo.app",
            "warm-up clear demo.app", "schedule clear demo.app", "evacuate --zone sh001 --end",
        ])
        func `a removal of nothing fails, unless it is told not to`(line: String) throws {
            try register("a")
            let env = !line.hasPrefix("evacuate")
            #expect(
                try run(line, env: env).code == 1 && run(line + " --if-exists", env: env).code == 0)
            #expect(try json(line + " --if-exists", env: env).keys == ["existed"])
        }

        @Test func `a rule that is set again unchanged is no event`() throws {
            try register("a")
            try register("b", ("version", "2"))
            for percent in [40, 40, 50, 50] {
                #expect(try run("split set demo.app --to 2=\(percent)").code == 0)
                #expect(try run("warm-up set demo.app --over 1.5m").code == 0)
            }
            #expect(try run("events --kind rule --since 1d").lines.count == 3)
        }

        @Test func `rules lists drains, traffic rules and scheduler files`() throws {
            for host in ["a", "b"] { try register(host) }
            #expect(try run("rules").code == 0 && run("rules").output.isEmpty)
            let file =
                #"{"app_id":"demo.app","env":"dev","#
                + #""clients":{"sh001":{"zones":{"sh001":{"weight":1}}}}}"#
            try folder.write("a.json", file)
            #expect(try run("drain demo.app a --for 1d --reason disk").code == 0)
            #expect(try run("warm-up set demo.app --over 1m").code == 0)
            #expect(try eventually { try run("rules demo.app").lines.count == 4 })
            let all = try json("rules")
            #expect(try ["drains", "orders", "files"].allSatisfy { try all[$0].list.count == 1 })
            #expect(try run("rules --env uat", env: false).output.isEmpty)
            #expect(try run("warm-up list").lines.count == 2 && run("split list").lines.isEmpty)
        }

        @Test(arguments: ["events DEMO.APP", "split set DEMO.APP --to 2=0", "fetch DEMO.APP"])
        func `an app in capitals gets its right spelling`(line: String) throws {
            try register("a")
            #expect(try run(line).errors.contains("did you mean demo.app?"))
        }

        @Test func `a backup names its node, and warns of one from another cluster`() throws {
            let files = try TemporaryFolder()
            let other = try NodeProcess(identity: [
                "--zone", "z", "--env", "dev", "--host", "other",
            ])
            for (saved, isOther) in [(node, false), (other, true)] {
                let file = files.path(of: "\(isOther)")
                let ended = try run(
                    "backup \(file) --admin 127.0.0.1:\(saved.adminPort)", env: false)
                #expect(
                    ended.errors.contains("saved from \(isOther ? "other" : "node1") (127.0.0.1:"))
                #expect(ended.errors.contains("is one of DISCOVERY_NODES") == isOther)
            }
        }

        @Test func `nodes that do not respond are no sign of another cluster`() throws {
            let (files, paused) = (try TemporaryFolder(), try NodeProcess())
            try paused.pause()
            let ended = try Command.run(
                ["backup", files.path(of: "saved"), "--admin", "127.0.0.1:\(node.adminPort)"],
                paused)
            #expect(ended.output.hasPrefix(files.path(of: "saved")))
            #expect(ended.errors.contains("warning: cannot confirm that node1 ("))
        }

        @Test func `the commands of the admin port print JSON`() throws {
            let (admin, files) = ("--admin 127.0.0.1:\(node.adminPort)", try TemporaryFolder())
            try register("a")
            #expect(try json("top --once \(admin)", env: false)["nodes"][0]["up"].int == 2)
            #expect(try json("reload \(admin)", env: false)["outcome"].list.count == 1)
            let backup = try json("backup \(files.path(of: "b")) \(admin)", env: false)
            #expect(try backup["node"]["name"].string == "node1")
            #expect(
                try json("upgrade-check", env: false)["problems"][0]["kind"].string == "single_node"
            )
        }
    }
}
