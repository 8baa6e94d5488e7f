import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// The commands name the cause that keeps an instance out of traffic.
    @Suite(.serialized) struct VocabularyTests {
        private func run(_ words: [String], _ node: NodeProcess) throws -> Command.Ended {
            try Command.run(words + ["--env", "dev"], node)
        }

        private func start() throws -> NodeProcess {
            let node = try NodeProcess()
            for (host, zone) in [("h1", "sh001"), ("h2", "sh002")] {
                #expect(try node.register(host, [("zone", zone)]).code == 0)
            }
            return node
        }

        @Test func `an app whose instances all fail is not said to have none`() throws {
            let node = try NodeProcess()
            try ProviderProcess("h1", at: node).kill()
            #expect(try eventually { try node.upHosts == [] })
            let sentence = "no instance of demo.app in env dev takes traffic: 1 failing"
            let fetched = try run(["fetch", "demo.app"], node)
            #expect(fetched.code == 1 && fetched.errors.contains(sentence))
            #expect(try run(["balance", "demo.app"], node).errors.contains(sentence))
            #expect(try run(["why", "demo.app"], node).output.contains("Instances: 1 failing."))
        }

        @Test func `an evacuated instance is called so everywhere`() throws {
            let node = try start()
            #expect(
                try node.post("/discovery/evacuate", "zone=sh002&seconds=60&reason=x").code == 0)
            #expect(
                try run(["fetch", "demo.app", "--status", "all"], node).output.contains(
                    /h2 +evacuated/))
            #expect(try run(["why", "demo.app", "h2"], node).output.contains("h2 is evacuated"))
            #expect(
                try node.adminPage("/ui/apps?app=demo.app").text.contains(#""state":"evacuated""#))
            #expect(try node.adminPage("/metrics/apps").text.contains(#"state="evacuated"} 1"#))
        }

        @Test func `an instance without a share is not said to take traffic`() throws {
            let node = try start()
            let rule = "env=dev&appid=demo.app&callers=sh002&shares=sh001=1"
            #expect(try node.post("/discovery/schedule", rule).code == 0)
            #expect(
                try run(["why", "demo.app", "h2"], node).output.contains("but it gets no requests"))
            #expect(try run(["why", "demo.app", "h1"], node).output.contains("h1 is serving."))
        }

        @Test func `watch says that it takes no pattern`() throws {
            let node = try NodeProcess()
            let words = ["watch", "shop.*", "--env", "dev", "--server", node.clientAddress]
            let watch = try ChildProcess(try ChildProcess.discovery(), words)
            #expect(eventually { watch.errors.text.contains("shop.* is taken as a name") })
        }
    }
}
