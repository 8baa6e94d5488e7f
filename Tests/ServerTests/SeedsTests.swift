import DiscoveryCore
import DiscoveryShared
import Testing

@testable import DiscoveryServer

@Suite struct SeedsTests {
    @Test(
        arguments: [
            ([], ["n:1"]), (["10.0.0.2"], ["n:1"]), (["::1", "10.0.0.2"], ["n:1"]),
            (["10.0.0.3", "10.0.0.1", "::2", "10.0.0.2"], ["10.0.0.2:1", "10.0.0.3:1"]),
            (["::2", "::3"], ["[::2]:1", "[::3]:1"]),
        ] as [([String], [String])])
    func `a name with several addresses of one family stands for each but the node's own`(
        addresses: [String], expected: [String]
    ) {
        let seeds = Seeds(
            [.init(address: "n:1", zone: "z")], own: Endpoint(host: "10.0.0.1", port: 1)
        ) { _ in addresses }
        #expect(seeds.nodes == expected.map { .init(address: $0, zone: "z") })
    }
}
