import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// `why`, `fetch`, `status` and the dashboard give the same state and the same cause.
    @Suite struct CauseTests {
        private let scene: CauseScene
        private var node: NodeProcess { scene.node }

        init() throws { scene = try CauseScene() }

        private func run(_ words: String...) throws -> String {
            try Command.run(words + ["--env", "dev"], node).output
        }

        /// The dashboard's row of the instance, or of the app's first instance.
        private func row(of app: String, host: String? = nil) throws -> JSON {
            let rows = try node.adminPage("/ui/apps?app=\(app)").json["instances"].list
            return try #require(try rows.first { try host == nil || $0["host"].string == host })
        }

        private func reasons(in row: JSON) throws -> String {
            try row["reasons"].list.map { try $0.string }.joined(separator: "; ")
        }

        private func check(_ app: String, host: String? = nil, is state: String, _ cause: String)
            throws
        {
            let isReached = try eventually(within: 30) {
                try row(of: app, host: host)["state"].string == state
            }
            let shown = try row(of: app, host: host)
            let (host, reasons) = (try shown["host"].string, try reasons(in: shown))
            #expect(isReached && reasons.contains(cause), "\(app): \(reasons)")
            let told = try run("why", app, host).split(separator: "\n")
            let verdict = told.first { $0.hasPrefix("\(host) is \(state)") }
            #expect(verdict?.contains(cause) == true, "\(app): \(told)")
            #expect(verdict?.contains("healthy") == false, "\(app): \(told)")
            let fetched = try run("fetch", app, "--state", state)
            #expect(fetched.contains("  \(state)  ") && fetched.contains(cause), "\(fetched)")
        }

        /// An app is a problem once a consumer reads it.
        private func checkStatus(state: (CauseScene.Case) -> String) throws {
            for each in scene.cases { _ = try node.get(NodeProcess.fetch(each.app)) }
            let lines = scene.cases.map { "dev/\($0.app) has no serving instance (1 \(state($0)))" }
            var text = ""
            let isComplete = try eventually {
                text = try Command.run(["status"], node).output
                return lines.allSatisfy { text.contains($0) }
            }
            #expect(isComplete, "\(text)")
        }

        @Test func `every cause has the same words everywhere, in every protocol and source`()
            throws
        {
            let manual = try ManualPage("docs/guides/health.md").rows(under: "States").map {
                $0[0]
            }
            for each in scene.cases { try check(each.app, is: each.state, each.cause) }
            try checkStatus(state: \.state)
            var states = Set(scene.cases.map(\.state))
            states.formUnion(try checkDrains() + checkRules())
            try checkSupersededCopy()
            #expect(states == Set(manual))
        }

        /// A drain joins the earlier cause. Returns the states that it has seen.
        private func checkDrains() throws -> [String] {
            func state(of each: CauseScene.Case) -> String {
                ["failing", "unreachable"].contains(each.state) ? each.state : "drained"
            }
            for each in scene.cases {
                let host = try row(of: each.app)["host"].string
                _ = try run("drain", each.app, host, "--for", "1h", "--reason", "x", "--force")
                try check(each.app, is: state(of: each), "a drain keeps it out")
                #expect(try reasons(in: row(of: each.app)).contains(each.cause))
            }
            try checkStatus(state: state)
            return scene.cases.map(state)
        }

        /// A rule never takes an app's last instance, so `status` has no problem to name.
        private func checkRules() throws -> [String] {
            for (host, zone, version) in [
                ("good", "sh001", "1"), ("old", "sh001", "0"), ("far", "sh002", "1"),
                ("idle", "sh003", "1"), ("typo", "sh01", "1"),
            ] {
                try scene.register(host, app: "ruled", [("zone", zone), ("version", version)])
            }
            _ = try run("split", "set", "ruled", "--to", "0=0")
            _ = try run("schedule", "set", "ruled", "--from", "sh003", "--to", "sh001=1")
            for (host, cause) in [
                ("idle", "it gets no requests: the schedule gives its zone no share"),
                (
                    "typo",
                    "its zone sh01 has no node, and no consumer in a zone with nodes calls it"
                ),
            ] {
                #expect(try run("why", "ruled", host).contains("\(host) is serving, but \(cause)."))
                #expect(try reasons(in: row(of: "ruled", host: host)) == cause)
            }
            let evacuation = "zone=sh002&seconds=600&reason=x"
            try #require(try node.post("/discovery/evacuate", evacuation).code == 0)
            try check("ruled", host: "old", is: "excluded", "the split of dev/ruled gives it 0 %")
            try check(
                "ruled", host: "far", is: "evacuated", "the evacuation of zone sh002 keeps it")
            #expect(try run("why", "ruled", "good").contains("good is serving. It is not checked."))
            #expect(try run("fetch", "ruled").contains(/good +serving/))
            return ["excluded", "evacuated", "serving"]
        }

        /// No list has such a copy, so only `why` can name it.
        private func checkSupersededCopy() throws {
            let copy = "h~mirror.consul"
            let metadata = #"{"discovery.source":"mirror.consul","discovery.lease":"permanent"}"#
            try scene.register(copy, app: "moved", [("metadata", metadata)])
            try scene.register("h", app: "moved")
            let cause = "takes no traffic: its provider has its own registration, or a newer copy."
            #expect(try run("why", "moved", copy).contains("\(copy) is waiting, and \(cause)"))
        }
    }
}
