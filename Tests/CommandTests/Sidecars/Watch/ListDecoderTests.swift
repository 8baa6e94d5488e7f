import DiscoveryCore
import DiscoveryWire
import Testing

@testable import DiscoveryCommands

@Suite struct ListDecoderTests {
    @Test func `after random changes a list is the one that is decoded from nothing`() throws {
        var (random, decoder) = (SplitMix64(seed: 1), ListDecoder())
        for _ in 0..<300 {
            let zones = ["a", "b"].filter { _ in random.next() % 8 > 0 }.map { zone in
                let hosts = (0..<6).filter { _ in random.next() % 4 > 0 }.map { host in
                    JSONTree.record([
                        "zone": .text(zone), "env": .text("dev"), "appid": .text("app"),
                        "hostname": .text("h\(host)"),
                        "status": .count(random.next() % 9 > 0 ? 1 : 2),
                    ])
                }
                return JSONTree.Member(name: zone, value: .list(hosts))
            }
            let data = JSONTree.record(["app": .record(["instances": .object(zones)])])
            #expect(try decoder.lists(in: data) == JSONMap<API.App>(json: data))
        }
    }
}
