import TestSupport
import Testing

@testable import ProcessSupport

extension SideBySideTests {
    /// A node that has the address of a dead node of another cluster.
    @Suite(.serialized) struct ForeignClusterTests {
        private func start(env: String, name: String, seed: NodeProcess? = nil) throws
            -> NodeProcess
        {
            let token = seed == nil ? "" : "0123456789abcdef"
            return try NodeProcess(
                "[cluster]\nname = \"\(name)\"\ntoken = \"\(token)\"",
                flags: seed.map { ["--node", "127.0.0.1:\($0.port)"] } ?? [],
                identity: ["--zone", "sh001", "--env", env, "--host", seed == nil ? "one" : "two"])
        }

        @Test(arguments: [("uat", "", ""), ("uat", "", "shop"), ("prod", "pay", "shop")])
        func `the clusters stay apart, and both say so`(env: String, name: String, own: String)
            throws
        {
            let stranger = try start(env: env, name: name)
            #expect(try stranger.register("a").code == 0)
            let node = try start(env: "prod", name: own, seed: stranger)
            #expect(try node.register("b").code == 0)
            for each in [node, stranger] {
                #expect(eventually { each.child.errors.text.contains("of different clusters") })
            }
            #expect(try stranger.hostnames() == ["a"])
            #expect(try node.get("/discovery/fetch?env=dev&appid=a&status=1").code == -500)
            #expect(try node.metric("discovery_peer_up") == 0)
        }

        @Test func `a node of another cluster cannot fetch everything`() throws {
            let node = try start(env: "uat", name: "")
            #expect(
                try node.get("/discovery/fetch/all", ["Discovery-Cluster: env=prod"]).code == -403)
            #expect(try node.get("/discovery/fetch/all", ["Discovery-Cluster: env=uat"]).code == 0)
        }

        @Test(arguments: [("prod", "", "shop"), ("prod", "shop", ""), ("uat", "shop", "shop")])
        func `a name can be introduced node by node, and then decides`(
            env: String, name: String, own: String
        ) throws {
            let first = try start(env: env, name: name)
            #expect(try first.register("a").code == 0)
            #expect(try start(env: "prod", name: own, seed: first).hostnames() == ["a"])
        }
    }
}
