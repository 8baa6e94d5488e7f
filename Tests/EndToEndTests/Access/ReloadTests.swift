import TestSupport
import Testing

extension SideBySideTests {
    /// Settings for rights and TLS that change while a node runs.
    @Suite(.serialized) struct ReloadTests {
        /// Defect: the node went on to refuse clients, but let everybody write as a node.
        @Test func `rights and the token of the cluster go and come together`() throws {
            let guarded = try GuardedNode()
            let node = guarded.node
            for (settings, code) in [("", 0), (guarded.settings, -403)] {
                #expect(
                    try node.reload(settings).hasPrefix(
                        "in effect now: auth.file, auth.mode, cluster.token\n"))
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
            try guarded.folder.write("new.toml", "")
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
    }
}
