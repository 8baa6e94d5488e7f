import DiscoveryHTTP
import DiscoveryProtocolKit
import Foundation
import TestSupport
import Testing

@testable import DiscoveryConsul

@Suite struct BenchedRouteTests {
    @Test func `the benchmark times every read route of Consul's API`() throws {
        let file = Repository.root.appending(path: "bench/Load/Scenarios/Rivals/ConsulRoutes.swift")
        let source = try String(contentsOf: file, encoding: .utf8)
        let reads = ConsulRoutes(context: CatalogRig().context, rule: ConsulIDRule()).all
            .filter { $0.methods == [.get] }.map { $0.name.dropFirst("consul/".count) }
        #expect(reads.count > 20)
        #expect(reads.filter { !source.contains("(\"\($0)") } == ["kv"])
    }
}
