import TestSupport
import Testing

@testable import ProcessSupport

extension SmokeTests {
    @Suite struct EngineTests {
        private var engine: String { BothEngines.isDirect ? "direct" : "evhttp" }

        @Test func `the line that says where a node listens names the engine`() throws {
            let line = try NodeProcess().child.errors.lines.first { $0.contains("listening on") }
            #expect(line?.contains(" engine=\(engine) ") == true)
        }

        @Test func `check-config shows the engine`() throws {
            let folder = try TemporaryFolder()
            let setting = BothEngines.isDirect ? "httpServer.engine = \"direct\"\n" : ""
            try folder.write("node.toml", setting + "env = { zone = \"z\", DeployEnv = \"d\" }")
            let child = try ChildProcess(
                ChildProcess.discovery(), ["check-config", folder.path(of: "node.toml")])
            #expect(child.waitForEnd(within: 20) == .exited(0))
            #expect(child.output.text.contains("engine = \"\(engine)\""))
        }

        /// The smallest budget gives evhttp 4 MB.
        @Test func `more polls than evhttp's share has room for are all held and woken`() throws {
            let count = 1_900
            OpenFiles.raiseLimit()
            let node = try NodeProcess("limits.memory_megabytes = 64")
            #expect(try node.register("a").code == 0)
            let latest = try node.latest()
            let polls = try (0..<count).map { _ in try node.hold(latest: latest) }
            #expect(try node.holds(count))
            #expect(try node.register("b").code == 0)
            #expect(try polls.allSatisfy { try $0.reply().code == 0 })
            let notes = node.child.errors.lines.count { $0.contains("use the direct engine") }
            #expect(notes == (BothEngines.isDirect ? 0 : 1))
        }
    }
}
