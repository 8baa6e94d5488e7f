import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Settings that change while a node runs.
    @Suite(.serialized) struct ReloadTests {
        /// Defect: the node went on to refuse clients, but let everybody write as a node.
        @Test func `rights and the token of the cluster go and come together`() throws {
            let guarded = try GuardedNode()
            let node = guarded.node
            for (settings, code) in [("", 0), (guarded.settings, -403)] {
                #expect(
                    try node.reload(settings).hasPrefix(
                        "in effect now: audit.file, auth.file, auth.mode, cluster.token\n"))
                #expect(try node.register("a").code == code)
                #expect(
                    try eventually {
                        try node.register("b", [("replication", "true")]).code == code
                    })
            }
        }

        @Test func `a reload changes the mode of rights`() throws {
            let guarded = try GuardedNode(mode: "off")
            for (mode, code, count) in [("report", 0, 1), ("enforce", -403, 2), ("off", 0, 2)] {
                let settings = guarded.settings.replacing("\"off\"", with: "\"\(mode)\"")
                #expect(try guarded.node.reload(settings) == "in effect now: auth.mode\n")
                #expect(try guarded.node.register("a").code == code)
                #expect(try guarded.node.metric("discovery_auth_refusals_total") == count)
            }
        }

        @Test func `another file with rights is taken and watched`() throws {
            let guarded = try GuardedNode()
            try guarded.folder.write("new.toml", "[others]\nwrite = [\"dev/*\"]\n")
            _ = try guarded.node.reload(guarded.settings.replacing("auth.toml", with: "new.toml"))
            #expect(try guarded.node.register("a").code == 0)
            try guarded.folder.write("new.toml", "[others]\n")
            #expect(try eventually { try guarded.node.register("a").code == -403 })
        }

        @Test func `a good change beside a bad one is not applied`() throws {
            let certificate = try TestCertificate("node")
            let guarded = try GuardedNode(more: certificate.settings)
            let good = guarded.settings.replacing("enforce", with: "report")
            for bad in [
                good + "unknown = 1\n", good.replacing("auth.toml", with: "missing.toml"),
                good.replacing(certificate.key, with: certificate.chain),
            ] {
                #expect(try !guarded.node.reload(bad).contains("in effect"))
                #expect(try guarded.node.metric("discovery_reload_problem") == 1)
                #expect(try guarded.node.register("a").code == -403)
            }
            #expect(try guarded.node.reload(good) == "in effect now: auth.mode\n")
        }

        @Test func `other files for TLS are taken, but the end of TLS needs a restart`() throws {
            let (first, second) = (try TestCertificate("first"), try TestCertificate("second"))
            let node = try NodeProcess(first.settings)
            #expect(try node.reload(second.settings) == "in effect now: tls.certificate, tls.key\n")
            #expect(
                try node.reload("")
                    == "in effect after a restart: tls.certificate, tls.key, tls.listen\n")
            #expect(node.answers(trusting: second) && !node.answers(trusting: first))
        }

        @Test func `rights can be turned off while their file is broken`() throws {
            let broken = try GuardedNode()
            try broken.folder.write("auth.toml", "[")
            #expect(try broken.node.register("a").code == -403)
            _ = try broken.node.reload(broken.settings.replacing("enforce", with: "off"))
            #expect(try broken.node.register("a").code == 0)
        }

        @Test func `a broken file stops no start while rights are off`() throws {
            let guarded = try GuardedNode(mode: "off", rights: "[")
            #expect(try guarded.node.register("a").code == 0)
        }

        @Test func `a reload does not approve settings that will not start`() throws {
            let certificate = try TestCertificate("node")
            let node = try NodeProcess("nodes = []")
            let text = try node.reload(
                certificate.settings.replacing(certificate.chain, with: "/nope"))
            #expect(text.hasPrefix("/nope: cannot be read"))
        }

        @Test func `a reload says that a watched file is broken`() throws {
            let schedules = try TemporaryFolder()
            let guarded = try GuardedNode(more: "scheduler.folder = \"\(schedules.path(of: ""))\"")
            try schedules.write("app.json", "[")
            #expect(
                try eventually { try guarded.node.reload(guarded.settings).contains("[scheduler]") }
            )
            try guarded.folder.write("auth.toml", "[")
            #expect(try guarded.node.reload(guarded.settings).contains("auth.toml"))
        }

        @Test func `seeds come and go, and no key is named that was not touched`() throws {
            let node = try NodeProcess("nodes = []", files: 1_000)
            let seeds = "nodes = [\"127.0.0.1:1\"]\nzones.sh002 = [\"127.0.0.1:2\"]"
            for (settings, count) in [(seeds, 2), ("", 0)] {
                #expect(try node.reload(settings) == "in effect now: nodes, zones.\"sh002\"\n")
                #expect(
                    try eventually {
                        try node.metrics().samples.count { $0.name == "discovery_peer_up" } == count
                    })
            }
        }

        @Test func `the audit log moves, but not to a file that cannot be written`() throws {
            let guarded = try GuardedNode()
            for (file, isTaken) in [("missing/new.log", false), ("new.log", true)] {
                let settings = guarded.settings.replacing("audit.log", with: file)
                #expect(try guarded.node.reload(settings).hasPrefix("in effect now") == isTaken)
            }
            #expect(guarded.audits("audit.file has changed"))
            #expect(eventually { guarded.folder.text("new.log").contains("now: audit.file") })
        }

        @Test func `the actions of the dashboard need no restart`() throws {
            let node = try NodeProcess("nodes = []")
            for isOn in [true, false] {
                let text = try node.reload("dashboard.actions = \(isOn)")
                #expect(text == "in effect now: dashboard.actions\n")
                #expect(
                    try eventually {
                        try node.adminPage("/ui/apps").text.contains("\"hasActions\":\(isOn)")
                    })
            }
        }

        @Test func `polls are held longer without a restart`() throws {
            let node = try NodeProcess("polls.hold_seconds = 1")
            #expect(try node.register("a").code == 0)
            let text = try node.reload("polls.hold_seconds = 2")
            #expect(text == "in effect now: polls.hold_seconds\n")
            let poll = "/discovery/polls?env=dev&appid=missing&hostname=h&latest_timestamp=0"
            #expect(try eventually { try seconds { _ = try node.get(poll) } > 1.8 })
        }

        /// The steps are those of docs/guides/security.md.
        @Test func `a running cluster gets a new token without a refusal`() throws {
            let (old, new) = ("cluster.token = \"old\"\n", "cluster.token = \"new\"\n")
            let allow = "cluster.allow = [\"127.0.0.1\"]\n"
            let nodes = try ["one", "two"].map {
                try NodeProcess(old, identity: ["--zone", "sh001", "--env", "dev", "--host", $0])
            }
            let seeds = "nodes = \(nodes.map { "127.0.0.1:\($0.port)" })\n"
            var count = 0
            for settings in [old + allow, new + allow, new] {
                for node in nodes {
                    #expect(try node.reload(seeds + settings).hasPrefix("in effect now"))
                    for writer in nodes {
                        count += 1
                        #expect(try writer.register("host\(count)").code == 0)
                    }
                    #expect(
                        try eventually(within: 30) {
                            try nodes.allSatisfy { try $0.hostnames().count == count }
                        })
                }
            }
            for node in nodes { #expect(!node.child.errors.text.contains("another node refused")) }
        }
    }
}
