import Glibc
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// What commands say is what they have seen, in names that the other commands accept.
    @Suite(.serialized) struct SeenResultTests: RunsCommandLines {
        private static let failing = (
            "metadata", #"{"discovery.check":"tcp://127.0.0.1:9 initial=critical"}"#
        )

        @Test func `wait counts an instance only once its check has passed, at every node`() throws
        {
            let group = try NodeGroup(
                ["sh001", "sh001", "sh002"], more: NodeProcess.allowsLoopback)
            try group.waitUntilMet()
            let service = try CheckedService()
            func register(_ version: String, every interval: String) throws {
                let check = (
                    "metadata", #"{"discovery.check":"/ interval=\#(interval) failures=9"}"#
                )
                let fields = [("addrs", service.url), ("version", version), check]
                try #require(try group[0].register(interval, fields).code == 0)
            }
            func wait(for version: String, _ timeout: String, code: Int32) throws {
                for node in group.nodes {
                    try run(
                        "wait dev/demo.app --app-version \(version) --timeout \(timeout)", node,
                        code: code)
                }
            }
            // Each registration is that of a new process, and waits for no interval.
            for version in ["1", "2"] {
                try register(version, every: "1h")
                try wait(for: version, "16s", code: 0)
            }
            service.answer(status: 503)
            try register("3", every: "1h")
            try wait(for: "3", "0", code: 1)
            try register("4", every: "5s")
            service.answer(status: 200)
            try wait(for: "4", "16s", code: 0)
        }

        @Test func `a printed name works, and a wrong env names the right one`() throws {
            let node = try NodeProcess()
            #expect(
                try run("register demo.app a --addr http://a:1 --env prod", node)
                    == "registered a of prod/demo.app in sh001\n")
            #expect(try run("why prod/demo.app", node).contains("1 serving"))
            #expect(try run("fetch prod/demo.app --state up", node).contains("http://a:1"))
            #expect(try run("fetch demo.app --env dev", node, code: 1).contains("--env prod"))
            #expect(
                try run("set prod/demo.app a --status waiting", node).hasPrefix("updated a of prod")
            )
            try run("fetch prod/demo.app --status failing", node, code: 1)
            try run("register prod/demo.app b --addr http://b:1 --env prod", node)
            #expect(try run("fetch prod/demo.app --env prod", node).contains("http://b:1"))
        }

        @Test func `a repeated deregistration does not go on to another app`() throws {
            let node = try NodeProcess()
            for app in ["db", "dev/db"] {
                try #require(try node.register("a", [("appid", app)]).code == 0)
            }
            for _ in 0..<2 { try run("cancel dev/db a --if-exists --env dev", node) }
            #expect(try node.hostnames("db") == ["a"])
        }

        @Test func `a node without the new routes serves beside a dead address`() throws {
            let (old, closed) = (try BilibiliPeer(), try ReservedPort())
            old.answer { $0.route == "fetchs" ? BilibiliPeer.nothing : BilibiliPeer.done }
            let words = [
                "cancel", "db", "a", "--server", "127.0.0.1:\(old.port),\(closed.address)",
            ]
            #expect(try Command.run(words + Command.place).code == 0)
        }

        @Test func `a command that keeps running has no deadline`() throws {
            let (node, service) = (try NodeProcess(), try CheckedService())
            func start(_ line: String) throws -> ChildProcess {
                let words = line.split(separator: " ").map(String.init)
                let variables = ["DISCOVERY_TIMEOUT": "1ms", "DEPLOY_ENV": "dev"]
                return try Command.start(words, node, variables: variables)
            }
            let program = try start("run db me --addr \(service.url) --shared-port -- sleep 60")
            #expect(try eventually(within: 20) { try node.hostnames("db") == ["me"] })
            let (watch, events) = (try start("watch db"), try start("events --follow --since 1h"))
            #expect(eventually(within: 20) { watch.output.text.contains("+ db") })
            #expect(eventually(within: 20) { events.output.text.contains("me  registered") })
            program.send(SIGTERM)
            _ = program.waitForEnd(within: 20)
            withExtendedLifetime(service) {}
        }

        @Test func `--env limits the warnings of rules, and a dry run counts its app`() throws {
            let node = try NodeProcess()
            for version in ["1", "2"] {
                try #require(try node.register(version, [("version", version)]).code == 0)
            }
            #expect(
                try run("split set dev/demo.app --to 2=5 --dry-run --json", node).contains(
                    #""changed_apps":1"#))
            try run("split set dev/demo.app --to 3=5 --force", node)
            #expect(try eventually { try run("rules --env dev", node).contains("warning") })
            for line in ["rules", "rules --json", "split list"] {
                #expect(try !run(line + " --env prod", node).contains("demo.app"))
            }
        }

        @Test func `a dead node keeps its row and its name`() throws {
            let group = try NodeGroup(["sh001", "sh001"])
            try group.waitUntilMet()
            try run("status", group[0])
            #expect(try group[1].stop() == .exited(0))
            #expect(try eventually { try group[0].hostnames("infra.discovery") == ["node1"] })
            #expect(
                try eventually(within: 20) {
                    try Command.run(["status"], group[0]).output.contains(
                        /\nnode2 .* no .*\n\ncritical: node2/)
                })
        }

        @Test
        func `an app that has lost most instances is a problem, and a graver one is logged again`()
            throws
        {
            let node = try NodeProcess(NodeProcess.allowsLoopback)
            for (host, changes) in [("a", []), ("b", [Self.failing]), ("c", [Self.failing])] {
                try #require(try node.register(host, changes).code == 0)
            }
            try #require(try node.register("a", [("appid", "db")]).code == 0)
            try run("drain dev/db a --for 1h --reason disk --force", node)
            #expect(
                eventually(within: 40) {
                    node.child.errors.text.contains("lost most of its instances")
                })
            #expect(node.child.errors.text.contains("WARNING problem: dev/db"))
            try #require(try node.register("b", [("appid", "db"), Self.failing]).code == 0)
            #expect(
                eventually(within: 20) { node.child.errors.text.contains("ERROR problem: dev/db") })
        }
    }
}
