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
    }
}
