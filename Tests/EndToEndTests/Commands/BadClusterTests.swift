import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Every command that reports something, against clusters that it cannot see whole.
    @Suite(.serialized) struct BadClusterTests: RunsCommandLines {
        private static let reports = [
            "status", "upgrade-check", "apps", "fetch demo.app", "fetch --address 10.0.0.1",
            "balance demo.app", "why demo.app", "events", "consumers demo.app", "nodes", "drains",
            "rules", "schedule list", "split list", "warm-up list", "export", "diff FIRST SECOND",
            "top --once", "wait demo.app --timeout 1s", "import --dry-run FILE",
        ]
        /// These exit with 1 for an empty list.
        private static let empty: Set = ["drains", "schedule"]

        private let folder: TemporaryFolder

        init() throws {
            folder = try TemporaryFolder()
            let names = #""env":"dev","zone":"sh001","appid":"db","hostname":"a""#
            try folder.write("lines", #"{\#(names),"status":1,"addrs":["a"]}"#)
        }

        /// The names of the commands that do not exit with 0. Each must end by its deadline, which
        /// a slow machine may miss by a few seconds.
        private func failures(at ports: [UInt16], admin: [UInt16], seconds: Int = 30) throws
            -> Set<String>
        {
            let (nodes, admins) = (ports.map { "127.0.0.1:\($0)" }, admin.map { "127.0.0.1:\($0)" })
            let variables = [
                "DISCOVERY_NODES": nodes.joined(separator: ","), "DEPLOY_ENV": "dev",
                "DISCOVERY_ADMIN": admins.joined(separator: ","),
                "DISCOVERY_TIMEOUT": "\(seconds)s",
            ]
            let words = [
                "FIRST": nodes[0], "SECOND": nodes[nodes.count - 1],
                "FILE": folder.path(of: "lines"),
            ]
            let running = try Self.reports.map { report in
                let line = report.split(separator: " ").map { words[String($0)] ?? String($0) }
                return (name: line[0], child: try Command.start(line, variables: variables))
            }
            let end = ContinuousClock.now + .seconds(seconds + 8)
            return Set(
                running.compactMap { name, child in
                    let ending = child.waitForEnd(within: max(0.1, (end - .now) / .seconds(1)))
                    #expect(
                        [0, 1, 3].contains { ending == .exited($0) },
                        "\(name): \(ending) \(child.errors.text)")
                    return ending == .exited(0) ? nil : name
                })
        }

        private func pair() throws -> NodeGroup {
            let group = try NodeGroup(["sh001", "sh001"])
            try group.waitUntilMet()
            try #require(try group[0].register("a").code == 0)
            try #require(try eventually { try group[1].hostnames() == ["a"] })
            return group
        }

        @Test func `a healthy cluster`() throws {
            let group = try pair()
            let failed = try failures(
                at: group.nodes.map(\.port), admin: group.nodes.map(\.adminPort))
            #expect(failed == Self.empty)
        }

        @Test func `three frozen nodes`() throws {
            let nodes = try (0..<3).map { _ in try NodeProcess() }
            for node in nodes { try node.pause() }
            let failed = try failures(
                at: nodes.map(\.port), admin: nodes.map(\.adminPort), seconds: 2)
            #expect(failed == Set(Self.reports.map { String($0.prefix { $0 != " " }) }))
        }

        @Test func `one of two nodes is frozen`() throws {
            let group = try pair()
            try group[1].pause()
            let failed = try failures(
                at: group.nodes.map(\.port), admin: group.nodes.map(\.adminPort), seconds: 16)
            let blind: Set = [
                "status", "upgrade-check", "why", "events", "consumers", "diff", "top",
            ]
            #expect(failed == Self.empty.union(blind))
        }

        @Test func `a proxy hides the nodes`() throws {
            let group = try pair()
            let proxy = try ForwarderProcess(to: group.seats.map(\.address))
            let failed = try failures(at: [proxy.port], admin: group.nodes.map(\.adminPort))
            #expect(failed == Self.empty.union(["status", "upgrade-check"]))
        }

        @Test func `a node has no TLS`() throws {
            let certificate = try TestCertificate("node")
            let seats = try NodeGroup(["sh001", "sh001", "sh001"], starts: false).seats
            let group = try NodeGroup(seats) {
                NodeGroup.settings(of: $0, among: seats)
                    + ($0.name == "node3" ? "" : certificate.settings)
            }
            try group.waitUntilMet()
            let server = "https://127.0.0.1:\(try #require(try group[0].securePort))"
            for name in ["status", "upgrade-check"] {
                let child = try Command.start(
                    [name, "--server", server], variables: ["DISCOVERY_CA": certificate.chain])
                #expect(child.waitForEnd(within: 30) == .exited(1))
                #expect((child.output.text + child.errors.text).contains(/node3 .* was not asked/))
            }
        }

        @Test func `a node is a clone of another`() throws {
            let seats = try NodeGroup(["sh001", "sh001", "sh001"], starts: false).seats
            let group = try NodeGroup(seats) {
                NodeGroup.settings(of: $0, among: seats).replacing("\"node3\"", with: "\"node2\"")
            }
            try #require(try group[0].register("a").code == 0)
            try #require(
                try eventually(within: 30) {
                    try group.nodes.allSatisfy {
                        try $0.hostnames() == ["a"] && $0.metric("discovery_peer_up") == 2
                    }
                })
            let failed = try failures(at: [group[0].port], admin: group.nodes.map(\.adminPort))
            #expect(failed == Self.empty.union(["status", "upgrade-check"]))
        }

        @Test func `the list of problems is cut`() throws {
            let seats = try NodeGroup(["sh001", "sh001"], starts: false).seats
            let group = try NodeGroup(seats) {
                "enableprotect = true\n" + NodeGroup.settings(of: $0, among: seats)
                    + NodeProcess.allowsLoopback
            }
            for number in 0..<210 {
                let failing = (
                    "metadata", #"{"discovery.check":"tcp://127.0.0.1:9 initial=critical"}"#
                )
                try #require(
                    try group[0].register("a", [("appid", "app\(number)"), failing]).code == 0)
            }
            #expect(try run("status", group[0], code: 1).contains(/and at least \d+ more/))
            #expect(try run("upgrade-check", group[0], code: 1).contains("enableprotect"))
        }

        @Test func `an instance is unlisted`() throws {
            let (node, empty) = (try NodeProcess(NodeProcess.allowsLoopback), try NodeProcess())
            let (silent, well) = (try CheckedService(), try CheckedService())
            let flags = "--permanent --remove-after 5s --env dev --zone sh002".split(separator: " ")
                .map(String.init)
            for (host, service) in [("gone", silent), ("well", well)] {
                let check = ["--check", "/health interval=1s timeout=1s", "--addr", service.url]
                try #require(
                    try Command.run(["register", "demo.app", host] + flags + check, node).code == 0)
            }
            try run("wait demo.app --healthy 2 --env dev", node)
            silent.answer(nil)
            try #require(try eventually(within: 60) { try node.hostnames() == ["well"] })

            let lines = try Command.run(["export"], node).output
            try folder.write(
                "lines", lines.replacing(#""region":"""#, with: #""region":"x""#))
            #expect(
                try run("import --update \(folder.path(of: "lines"))", node).contains(
                    "registered 0 instances; updated 2"))
            #expect(try node.hostnames() == ["well"])
            #expect(try run("apps", node).contains("demo.app dev 1 1 sh002"))
            #expect(
                try run("diff 127.0.0.1:\(node.port) 127.0.0.1:\(empty.port)", node, code: 1)
                    .contains("sh002 gone"))
            try run("wait demo.app --healthy 2 --timeout 0 --env dev", node, code: 1)
            #expect(
                try run("cancel demo.app gone --if-exists --env dev", node).contains(
                    "deregistered gone"))
        }
    }
}
