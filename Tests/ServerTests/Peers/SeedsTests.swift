import DiscoveryCore
import DiscoveryPlatform
import Testing

@testable import DiscoveryServer

@Suite struct SeedsTests {
    @Test(
        arguments: [
            ([], ["n:1"]), (["10.0.0.2"], ["n:1"]), (["::1", "10.0.0.2"], ["n:1"]),
            (["10.0.0.3", "10.0.0.1", "::2", "10.0.0.2"], ["10.0.0.2:1", "10.0.0.3:1"]),
            (["::2", "::3"], ["[::2]:1", "[::3]:1"]),
            (["127.0.1.1"], []), (["127.0.0.1", "::1"], []),
        ] as [([String], [String])])
    func `a name with several addresses of one family stands for each but the node's own`(
        addresses: [String], expected: [String]
    ) {
        let seeds = Seeds(
            [.init(address: "n:1", zone: "z")], own: ServerAddress(host: "10.0.0.1", port: 1),
            in: "z"
        ) { _ in addresses }
        #expect(seeds.nodes == expected.map { .init(address: $0, zone: "z") })
        #expect(seeds.names == ["n"])
    }

    @Test(arguments: [
        ("n:2", "z", "10.0.0.1"), ("n:1", "y", "10.0.0.1"), ("n:1", "z", "127.0.0.2"),
    ])
    func `another node on this machine stays a seed`(seed: String, zone: String, own: String) {
        let nodes = [ClusterSettings.ConfiguredNode(address: seed, zone: zone)]
        let seeds = Seeds(nodes, own: ServerAddress(host: own, port: 1), in: "z") { _ in
            ["127.0.0.1"]
        }
        #expect(seeds.nodes == nodes)
    }
}
