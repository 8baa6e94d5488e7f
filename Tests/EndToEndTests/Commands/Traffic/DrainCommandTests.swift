import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// `discovery drain`, `undrain` and `drains` with real nodes.
    @Suite(.serialized) struct DrainCommandTests {
        private static let env = ["--env", NodeProcess.env]

        private func run(_ words: [String], _ node: NodeProcess) throws -> Command.Ended {
            try Command.run(words, node)
        }

        /// The hosts that consumers of `demo.app` see.
        private func hosts(_ node: NodeProcess) throws -> [String] {
            let fetched = try run(["fetch", "demo.app"] + Self.env, node)
            return fetched.lines.dropFirst().map { $0.split(separator: " ").map(String.init)[2] }
        }

        private func register(_ node: NodeProcess, _ host: String) throws {
            let ended = try run(
                ["register", "demo.app", host, "--addr", "http://h:80"]
                    + Command.place, node)
            #expect(ended.code == 0, "\(ended.errors)")
        }

        @Test func `a drain outlives its program and its node, and ends when it is told to`() throws
        {
            let folder = try TemporaryFolder()
            func start() throws -> NodeProcess {
                try NodeProcess(flags: ["--store", folder.path(of: "store")])
            }
            var node = try start()
            for host in ["h1", "h2"] { try register(node, host) }
            let drained = try run(
                ["drain", "demo.app", "h1", "--for", "2h", "--reason", "new disk"] + Self.env, node)
            #expect(
                drained.lines == [
                    "h1 takes no traffic for 2h",
                    "consumers were told by 127.0.0.1:\(node.port)",
                ])
            #expect(try hosts(node) == ["h2"])
            // What was answered is on disk, so nothing is lost here.
            #expect(node.stop(SIGKILL) != .none)

            node = try start()
            try register(node, "h1")
            #expect(try hosts(node) == ["h2"])
            let listed = try run(["drains"], node)
            #expect(listed.lines.count == 2)
            #expect(listed.output.contains("127.0.0.1  new disk"))
            // An export has what the program said.
            let exported = try run(["export"], node)
            #expect(exported.lines.count == 2)
            #expect(exported.lines.allSatisfy { $0.contains(#""status":1"#) })

            #expect(try run(["undrain", "demo.app", "h1"] + Self.env, node).code == 0)
            #expect(try hosts(node) == ["h1", "h2"])
            #expect(try run(["drains"], node).code == 1)
            // Defects: a mistake that nobody had made was named, and JSON ended with 0.
            #expect(try run(["undrain", "demo.app", "h9"] + Self.env, node).code == 1)
            #expect(try run(["drains", "--json"], node).code == 1)
            #expect(try run(["why", "no.app", "--json"] + Self.env, node).code == 1)
        }

        @Test func `mistakes are explained`() throws {
            let node = try NodeProcess()
            try register(node, "h1")
            func errors(_ words: [String]) throws -> String {
                let ended = try run(words + Self.env, node)
                #expect(ended.code != 0)
                return ended.errors
            }
            let reason = ["--for", "1h", "--reason", "r"]
            #expect(try errors(["drain", "demo.app", "h1"] + reason).contains("the last instance"))
            #expect(try errors(["drain", "demo.app", "h9"] + reason).contains("is not registered"))
            #expect(try errors(["undrain", "demo.app", "h1"]).contains("is not drained"))
            #expect(
                try errors(["drain", "demo.app", "h1", "--for", "8760h", "--reason", "r"])
                    .contains("--for must be from 1s to 168h"))
        }

        @Test func `a web client learns what is missing`() throws {
            let node = try NodeProcess()
            let key = "env=dev&appid=demo.app&hostname=h1"
            #expect(
                try node.post("/discovery/drain", key).text
                    == #"{"code":-400,"message":"seconds is required: "#
                    + #"say how long the drain lasts","ttl":1}"#)
            let reply = try node.post("/discovery/drain", key + "&seconds=60")
            #expect(reply.text.contains("reason is required"))
        }
    }
}
