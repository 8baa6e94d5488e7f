import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// `discovery why` with real nodes.
    @Suite(.serialized) struct WhyCommandTests {
        private func why(_ words: [String], _ node: NodeProcess) throws -> Command.Ended {
            try Command.run(["why"] + words + ["--env", NodeProcess.env], node)
        }

        private func run(_ words: [String], _ node: NodeProcess) throws {
            let ended = try Command.run(words + Command.place, node)
            #expect(ended.code == 0, "\(ended.errors)")
        }

        @Test func `an instance is gone because somebody cancelled it, also after a restart`()
            throws
        {
            let folder = try TemporaryFolder()
            func start() throws -> NodeProcess {
                try NodeProcess(flags: ["--store", folder.path(of: "store")])
            }
            var node = try start()
            let instance = ["demo.app", "h1"]
            try run(["register"] + instance + ["--addr", "http://h:80"], node)
            #expect(
                try why(["demo.app", "h1"], node).output.contains("h1 is serving."))
            try run(["cancel"] + instance, node)
            #expect(node.stop() == .exited(0))
            node = try start()
            let told = try why(["demo.app", "h1"], node)
            #expect(told.lines.count == 3)
            #expect(told.output.contains("  registered by 127.0.0.1, at 127.0.0.1:"))
            #expect(told.output.contains("  deregistered by 127.0.0.1, at 127.0.0.1:"))
            #expect(told.output.contains("h1 is gone because 127.0.0.1 deregistered it at "))
        }

        /// Defect: what happened in one zone was told of the instance in the other.
        @Test func `instances with the same name in two zones are told apart`() throws {
            let node = try NodeProcess()
            for zone in ["sh001", "sh002"] {
                #expect(try node.register("h1", [("zone", zone)]).code == 0)
            }
            let cancel = Form.key("h1", [("zone", "sh002")])
            #expect(try node.post("/discovery/cancel", cancel).code == 0)
            let told = try why(["demo.app", "h1"], node)
            #expect(told.lines.count == 5)
            #expect(told.output.contains("  sh002  deregistered by 127.0.0.1"))
            #expect(told.output.contains("In sh001: h1 is serving."))
            #expect(told.output.contains("In sh002: h1 is gone because 127.0.0.1 deregistered it"))
        }

        @Test func `an instance in a mistyped env is found beside its app`() throws {
            let node = try NodeProcess()
            for form in [Form.register("h1"), Form.register("h2@10.0.0.2", [("env", "dve")])] {
                #expect(try node.post("/discovery/register", form).code == 0)
            }
            let told = try why(["demo.app", "h2"], node)
            #expect(told.code == 1 && told.errors.hasPrefix("h2 is in another env: --env dve"))
        }

        @Test func `the ID of a provider that has moved means its own registration`() throws {
            let node = try NodeProcess()
            let source = #"{"discovery.source":"mirror.consul","discovery.lease":"permanent"}"#
            let copy = Form.register("web@10.0.0.1~mirror.consul", [("metadata", source)])
            for form in [copy, Form.register("web@10.0.0.1")] {
                #expect(try node.post("/discovery/register", form).code == 0)
            }
            let told = try why(["demo.app", "web"], node)
            #expect(told.code == 0 && told.output.contains("web@10.0.0.1 is serving."))

            #expect(try node.post("/discovery/register", Form.register("web@10.0.0.2")).code == 0)
            #expect(try why(["demo.app", "web"], node).errors.hasPrefix("2 instances have the ID"))
        }

        @Test func `what nobody remembers is said in a sentence`() throws {
            let node = try NodeProcess()
            let told = try why(["demo.app", "h9"], node)
            #expect(told.code == 1)
            #expect(told.errors.hasPrefix("no node remembers h9 of demo.app in env dev"))
            let same = try why(["demo.app", "h9"], node)
            #expect(same.errors == told.errors)
        }
    }
}
