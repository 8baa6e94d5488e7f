import DiscoveryWire
import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// The token of `shop` may read and write only `dev/demo.*`.
    @Suite struct CutListTests {
        private let guarded: GuardedNode
        private var node: NodeProcess { guarded.node }
        private static let cluster = ["Discovery-Token: \(GuardedNode.clusterToken)"]

        init() throws { guarded = try GuardedNode(rights: "read = []\n") }

        private func register(_ host: String, app: String, source: String = "") throws {
            let fields = [("appid", app), ("metadata", #"{"discovery.source":"\#(source)"}"#)]
            let form = Form.register(host, fields)
            try #require(try node.post("/discovery/register", form, Self.cluster).code == 0)
        }

        private func run(_ line: String) throws -> Command.Ended {
            try Command.run(
                line.split(separator: " ").map(String.init), node, token: GuardedNode.token)
        }

        @Test func `imported says whether the source has instances in denied apps`() throws {
            try register("h1", app: "demo.app", source: "east")
            try register("h2", app: "demo.app", source: "west")
            try register("h3", app: "pay", source: "west")
            for (source, token, isTruncated) in [
                ("east", GuardedNode.token, false), ("west", GuardedNode.token, true),
                ("west", GuardedNode.clusterToken, false),
            ] {
                let text = try node.get(
                    "/discovery/imported?env=dev&source=\(source)", ["Discovery-Token: \(token)"]
                ).text
                let list = try API.Imported(json: try JSONTree.read(text.utf8.span, "it")["data"])
                #expect(list.isTruncated == isTruncated, "\(source) for \(token)")
            }
        }

        @Test func `rules shows a team its drain, and no other team's`() throws {
            for app in ["demo.app", "pay"] {
                try register("h1", app: app)
                let form = "env=dev&appid=\(app)&hostname=h1&seconds=600&reason=disk&force=true"
                try #require(try node.post("/discovery/drain", form, Self.cluster).code == 0)
            }
            let own = try run("rules demo.app --env dev")
            #expect(own.code == 0 && own.output.contains("drain of dev/demo.app h1"))
            let header = ["Discovery-Token: \(GuardedNode.token)"]
            let drains = try node.get("/discovery/drains?env=dev&appid=demo.app", header)
            #expect(try drains.json["data"].list.count == 1)
            #expect(try node.get("/discovery/drains?env=dev&appid=pay", header).code == -403)
            #expect(try node.get("/discovery/drains", header).code == -403)
        }

        @Test func `rules cannot tell at a node that denies the drains`() throws {
            let earlier = try CheckedService()
            earlier.answer("/discovery/drains", json: #"{"code":-403,"message":"no"}"#)
            earlier.answer(
                "/discovery/orders", json: #"{"code":0,"data":{"orders":[],"spilling":[]}}"#)
            for format in [[], ["--json"]] {
                let ended = try Command.run(["rules", "--server", earlier.url] + format)
                #expect(ended.code == 3 && !ended.errors.contains("no drain"), "\(ended.errors)")
            }
        }

        @Test func `events does not deny what it has printed behind a page of denied events`()
            throws
        {
            for number in 0...1_000 { try register("h\(number)", app: "pay") }
            try register("mine", app: "demo.app")
            let line = "events --env dev --kind registration"
            #expect(try eventually { try run(line).output.contains("mine") })
            #expect(try !run(line).errors.contains("no such events"))
        }
    }
}
