import TestSupport
import Testing

@testable import ProcessSupport

extension NodeProcess {
    /// The kind and the subject of each problem.
    func problems(_ headers: [String] = []) throws -> [String] {
        try get("/discovery/status", headers).json["data"]["problems"].list.map {
            try "\($0["kind"].string) \($0["subject"].string)"
        }
    }

    func comesToHave(_ kind: String) throws -> Bool {
        try eventually(within: 40) { try problems().contains { $0.hasPrefix(kind) } }
    }

    func comesToHaveNoProblem() throws -> Bool {
        try eventually(within: 40) { try problems().isEmpty }
    }
}

extension SideBySideTests {
    /// The list of problems, and all that shows it.
    @Suite struct StatusTests {
        /// Two nodes with ACL files of their own. `more`: further tables for the second.
        private func pair(_ folder: TemporaryFolder, more: String = "") throws -> NodeGroup {
            let seats = try (1...2).map { number in
                let port = try ReservedPort()
                try folder.write("node\(number)", GuardedNode.table("shop", token: "old"))
                return NodeGroup.Seat(
                    name: "node\(number)", zone: "sh001", port: port, address: port.address)
            }
            let group = try NodeGroup(seats) { seat in
                let auth = "[auth]\nmode = \"enforce\"\nfile = \"\(folder.path(of: seat.name))\"\n"
                return NodeGroup.settings(
                    of: seat, among: seats, NodeGroup.allowed,
                    auth + (seat.name == "node2" ? more : ""))
            }
            try group.waitUntilMet()
            return group
        }

        @Test func `a dead node is in the command, the metric and the log, until it returns`()
            throws
        {
            let group = try NodeGroup(["sh001", "sh001", "sh002"])
            try group.waitUntilMet()
            let (node, good) = (try group[0], try Command.run(["status"], group[0]))
            #expect(good.code == 0 && good.lines.last == "no problems", "\(good.output)")
            #expect(good.output.contains(/node3 +127\S+ +sh002 +\d\.\d\.\d +yes +\d+ ms/))
            try group.kill(1)
            #expect(try node.comesToHave("peer_unreachable node2"))
            #expect(try node.metric("discovery_problems", ["kind": "peer_unreachable"]) == 1)
            #expect(try group[2].comesToHave("peer_unreachable node2"))
            let bad = try Command.run(["status", "--json"], node)
            let problems = try JSON(Array(bad.output.utf8))["problems"].list
            let lost = try #require(problems.first { try $0["kind"].string == "peer_unreachable" })
            #expect(try bad.code == 1 && problems.count == 1 && lost["seen_by"].list.count == 2)
            #expect(eventually(within: 30) { node.child.errors.text.contains("problem: node2") })
            try group.start(1)
            #expect(eventually(within: 30) { node.child.errors.text.contains("problem has ended") })
        }

        @Test func `a token that is revoked at only one node is a problem, and a comment is not`()
            throws
        {
            let folder = try TemporaryFolder()
            let group = try pair(folder)
            try folder.write("node1", GuardedNode.table("shop", token: "new"))
            for node in group.nodes { #expect(try node.comesToHave("settings_differ acls")) }
            let status = try Command.run(["status"], group[0])
            #expect(
                status.code == 1
                    && status.lines.count { $0.contains("node1 differs from node2 in the ACLs") }
                        == 1
            )
            let saved = "\u{FEFF}# Rotated.\n" + GuardedNode.table("shop", token: "new")
            try folder.write("node2", saved.replacing("\n", with: "\r\n"))
            for node in group.nodes { #expect(try node.comesToHaveNoProblem()) }
        }

        @Test func `different leases are a problem that allows a restart`() throws {
            let folder = try TemporaryFolder()
            let group = try pair(folder, more: "[registry]\nlease_seconds = 100\n")
            #expect(try group[0].comesToHave("settings_differ registry"))
            #expect(try Command.run(["upgrade-check"], group[0]).code == 0)
        }

        @Test func `a node that trusts loopback beside one that does not is a problem`() throws {
            let folder = try TemporaryFolder()
            let group = try pair(folder, more: "trust_loopback = true\n")
            #expect(try group[0].comesToHave("settings_differ access"))
        }

        @Test(arguments: ["sh001", "sh002"])
        func `a name is taken only within its zone`(zone: String) throws {
            let seats = try ["sh001", zone].map { zone in
                let port = try ReservedPort()
                return NodeGroup.Seat(name: "twin", zone: zone, port: port, address: port.address)
            }
            let group = try NodeGroup(seats) {
                NodeGroup.settings(of: $0, among: seats, NodeGroup.allowed, "")
            }
            if zone == "sh001" { return #expect(try group[0].comesToHave("name_taken twin")) }
            try group.waitUntilMet()
            #expect(try group[0].comesToHaveNoProblem())
        }

        /// A bilibili node has versions of its own, and sends no header.
        @Test(arguments: [
            ("1.6.0", true, true), ("2.0.0", true, false), ("10.0.0", true, false),
            ("1.2.0", false, false),
        ])
        func `a peer of a release before 2_0 is a problem`(
            version: String, hasHeader: Bool, isTooOld: Bool
        ) throws {
            let header = "Discovery-Node: 1 00c0ffee00c0ffee"
            let peer = try BilibiliPeer(headers: hasHeader ? [header] : [])
            // A refusal for overload counts as a response.
            peer.answer { $0.route == "exchange" ? #"{"code":-503}"# : nil }
            let port = try ReservedPort()
            let seats = [
                NodeGroup.Seat(name: "node1", zone: "sh001", port: port, address: port.address),
                NodeGroup.Seat(name: "node2", zone: "sh001", port: port, address: peer.address),
            ]
            let group = try NodeGroup(seats, starts: false) {
                NodeGroup.settings(of: $0, among: seats)
            }
            let node = try group.start(0)
            let own = [
                ("appid", "infra.discovery"), ("addrs", "http://\(peer.address)"),
                ("version", version),
            ]
            #expect(try node.register("node2", own).code == 0)
            #expect(try eventually { try node.peerMetric("up", seats[1]) == 1 })
            let problem = "peer_too_old node2 (\(peer.address))"
            #expect(try node.problems().contains(problem) == isTooOld)
            let check = try Command.run(["upgrade-check"], node)
            let text = check.output + check.errors
            #expect(text.contains("runs release \(version), which") == isTooOld, "\(text)")
            #expect(text.contains("to 2.0 first, or stop all nodes at once") == isTooOld)
        }

        /// The node knows `infra.discovery` only in its env, and lists its peer as lost.
        @Test func `status works at a bilibili node`() throws {
            let (peer, other) = (try BilibiliPeer(), try ReservedPort())
            let own = """
                {"zone":"sh001","env":"dev","appid":"infra.discovery","hostname":"old","status":1,
                "addrs":["http://\(peer.address)"],"dirty_timestamp":1}
                """
            let data = [
                "fetch": #"{"instances":{"sh001":[\#(own)]}}"#,
                "fetch/all": #"{"infra.discovery":[\#(own)]}"#,
                "nodes": """
                [{"addr":"\(peer.address)","zone":"sh001","status":0},
                {"addr":"\(other.address)","zone":"sh001","status":1}]
                """,
            ]
            peer.answer { request in
                if request.route == "fetch", !request.path.contains("env=dev") {
                    return #"{"code":-404}"#
                }
                return data[request.route].map { #"{"code":0,"data":\#($0)}"# }
                    ?? BilibiliPeer.noRoute
            }
            let status = try Command.run(["status", "--json", "--server", peer.address])
            let problems = try JSON(Array(status.output.utf8))["problems"].list
            let kinds = try problems.map { try "\($0["kind"].string) \($0["severity"].string)" }
            #expect(kinds == ["peer_behind warning"])
            withExtendedLifetime((peer, other)) {}
        }

        @Test func `a bilibili node whose writes are refused is a critical problem`() throws {
            let peer = try BilibiliPeer()
            let node = try NodeProcess(
                "nodes = [\"\(peer.address)\"]\ncluster.token = \"\(GuardedNode.clusterToken)\"\n")
            #expect(try !node.problems().contains { $0.hasPrefix("peer_refused") })
            let replicated = [("replication", "true"), ("from_zone", "true")]
            #expect(
                try node.renew("a", replicated).code == -403 && node.comesToHave("peer_refused"))
            let problems = try node.get("/discovery/status").json["data"]["problems"].list
            let refused = try problems.first { try $0["kind"].string == "peer_refused" }
            #expect(try refused?["severity"].string == "critical")
            withExtendedLifetime(peer) {}
        }

        @Test(arguments: ["auth.file", "its configuration file"])
        func `no restart is approved while a node would not start`(file: String) throws {
            let folder = try TemporaryFolder()
            let group = try pair(folder)
            let mistake = "[shop]\n[shop] # secret\n"
            if file == "auth.file" {
                try folder.write("node2", mistake)
            } else {
                try group[1].change(settings: mistake)
            }
            #expect(try group[1].comesToHave("cannot_start"))
            let check = try Command.run(["upgrade-check"], group[0])
            #expect(check.code == 1 && check.errors.contains("a mistake in \(file)"))
            #expect(!check.errors.contains("secret") && !check.errors.contains(folder.path))
        }

        @Test func `a missing ACL file that returns unchanged ends the problem`() throws {
            let guarded = try GuardedNode()
            let (path, aside) = (guarded.folder.path(of: "auth.toml"), guarded.folder.path(of: "x"))
            for (from, to) in [(path, aside), (aside, path)] {
                #expect(
                    try ChildProcess("/bin/mv", [from, to]).waitForEnd(within: 10) == .exited(0))
                let node = guarded.node
                #expect(
                    try to == path ? node.comesToHaveNoProblem() : node.comesToHave("cannot_start"))
            }
        }

        @Test(arguments: [((-1, 48), false), ((-2_000, 48), true), ((-2_000, 400), false)])
        func `a certificate is near its end in relation to its life`(
            hours: (Int, Int), isNear: Bool
        )
            throws
        {
            let files = try Authority()
            try files.issue("node", by: "root", hours: hours)
            try files.install("node")
            let problems = try NodeProcess(files.settings).problems()
            #expect(problems.contains { $0.hasPrefix("expiring certificate") } == isNear)
        }

        @Test func `apps and rules are listed for those who may read them`() throws {
            let guarded = try GuardedNode(rights: "[others]\nread = [\"dev/open\"]\n")
            let (node, all) = (guarded.node, ["Discovery-Token: \(GuardedNode.clusterToken)"])
            for app in ["open", "closed", "standby", "split"] {
                let form = Form.register(
                    "h", [("appid", app), ("status", app == "standby" ? "2" : "1")])
                #expect(try node.post("/discovery/register", form, all).code == 0)
            }
            for app in ["open", "closed"] {
                let form = "env=dev&zone=sh001&appid=\(app)&hostname=h&seconds=600"
                #expect(
                    try node.post("/discovery/drain", form + "&reason=x&force=true", all).code == 0)
            }
            let split = "env=dev&appid=split&shares=9=5&force=true"
            #expect(try node.post("/discovery/split", split, all).code == 0)
            try #require(try eventually { try node.problems(all).count == 3 })
            #expect(try node.problems(all)[2].hasPrefix("rule_ineffective split of dev/split"))
            #expect(try node.problems() == ["app_down dev/open"])
        }

        @Test func `a proxy in the place of the nodes is noticed`() throws {
            let group = try NodeGroup(["sh001", "sh001"])
            try group.waitUntilMet()
            let forwarder = try ForwarderProcess(to: [group[0].clientAddress])
            let status = try Command.run(["status", "--server", "127.0.0.1:\(forwarder.port)"])
            #expect(status.code == 1 && status.output.contains("node1 responds at the address"))
        }
    }
}
