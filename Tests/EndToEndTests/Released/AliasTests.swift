import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// Old names in the real program: their effect, and their warnings.
    @Suite(.serialized) struct AliasTests {
        private func instance(at node: NodeProcess) -> [String] {
            ["--appid", "demo.app", "--hostname", "h1", "--server", node.clientAddress]
                + Command.place
        }

        private func fetched(from node: NodeProcess) throws -> String {
            try node.get(NodeProcess.fetch("demo.app")).text
        }

        @Test func `register --version registers that version`() throws {
            let node = try NodeProcess()
            let ended = try FinishedCommand(
                ["register", "--addr", "http://h:1", "--version", "2"] + instance(at: node))
            #expect(ended.code == 0 && ended.output.isEmpty)
            #expect(
                ended.errors.hasPrefix("warning: --version 2 is deprecated; use --app-version 2\n"))
            #expect(try fetched(from: node).contains(#""version":"2""#))
            #expect(try FinishedCommand(["register", "--version"]).output.hasPrefix("discovery "))
        }

        @Test func `an address without a scheme is written, a weight of 0 is refused`() throws {
            let node = try NodeProcess()
            let register = try FinishedCommand(["register", "--addr", "h:1"] + instance(at: node))
            #expect(
                register.code == 0 && register.errors.contains("without a scheme is deprecated"))
            let set = try FinishedCommand(["set", "--meta", "weight=0"] + instance(at: node))
            #expect(set.code == 64 && set.errors.contains("use discovery drain"))
            let text = try fetched(from: node)
            #expect(text.contains(#""addrs":["h:1"]"#) && !text.contains("weight"))
        }

        @Test func `run takes its old flags, and the program gets its own as they are`() throws {
            let (node, port) = (try NodeProcess(), try ReservedPort())
            let ended = try FinishedCommand(
                ["run", "--addr", "http://\(port.address)", "--drain", "500"] + instance(at: node)
                    + ["--", "/bin/echo", "--drain", "7", "--version", "2"])
            withExtendedLifetime((node, port)) {}
            #expect(ended.code == 0 && ended.output == "--drain 7 --version 2\n")
            #expect(ended.errors.hasPrefix("warning: --drain 500 is deprecated; use --grace 500ms"))
        }

        @Test func `DISCOVERY_SERVER names the node unless something newer does`() throws {
            let (old, new) = (try NodeProcess(), try NodeProcess())
            var environment = ["DISCOVERY_SERVER": old.clientAddress]
            let alone = try FinishedCommand(["nodes"], environment)
            #expect(alone.output.contains(old.clientAddress))
            #expect(
                alone.errors == "warning: DISCOVERY_SERVER is deprecated; use DISCOVERY_NODES\n")
            let flag = try FinishedCommand(["nodes", "--server", new.clientAddress], environment)
            #expect(flag.output.contains(new.clientAddress) && flag.errors.isEmpty)
            environment["DISCOVERY_NODES"] = new.clientAddress
            let both = try FinishedCommand(["nodes"], environment)
            #expect(both.output.contains(new.clientAddress))
            #expect(both.errors.contains("ignored because DISCOVERY_NODES is given too"))
        }

        @Test func `the file of c898805 starts a node, and each reader of it warns`() throws {
            let path = Released.path("discovery.toml", of: "preview")
            let warning = "cluster.digest_seconds is deprecated; use cluster.compare_seconds"
            let node = try NodeProcess(flags: ["--config", path])
            #expect(try node.register("a").code == 0)
            let checked = try FinishedCommand(["check-config", path])
            #expect(checked.code == 0 && checked.output.contains("# warning: \(warning)\n"))
            let log = node.child.errors.text
            let reloaded = try node.reload("")
            for text in [log, checked.output, reloaded] {
                #expect(text.contains(warning) && text.ranges(of: "is deprecated").count == 6)
            }
        }

        @Test func `instances_max refuses one more instance, but no update`() throws {
            // The node's own instance counts.
            let node = try NodeProcess("registry.instances_max = 3")
            #expect(
                try ["a", "b", "c", "a"].map { try node.register($0).code } == [0, 0, -503, 0])
            #expect(try node.register("c").message.contains("registry.instances_max"))
            #expect(try node.metric("discovery_limit_refusals_total") == 2)
            #expect(try node.cancel("a").code == 0)
            #expect(try node.register("c").code == 0)
        }

        @Test func `apps_max limits apps with instances, and apart from them unknown ones`() throws
        {
            // infra.discovery counts.
            let node = try NodeProcess("registry.apps_max = 2")
            let held = try ["x", "y"].map { try node.hold($0) }
            #expect(try node.holds(held.count))
            #expect(try node.hold("z").reply().message.contains("registry.apps_max"))
            #expect(try ["a", "b"].map { try node.register($0).code } == [0, 0])
            #expect(try node.register("a", [("appid", "x")]).code == -503)
            withExtendedLifetime(held) {}
        }

        @Test func `waiters_max refuses one more long poll`() throws {
            let node = try NodeProcess("polls.waiters_max = 1")
            let held = try node.hold()
            #expect(try node.holds(1))
            #expect(try node.hold().reply().message.contains("polls.waiters_max"))
            #expect(try node.register("a").code == 0)
            #expect(try held.reply().code == 0)
        }
    }
}
