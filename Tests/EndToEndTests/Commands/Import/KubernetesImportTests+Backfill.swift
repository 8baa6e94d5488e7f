import Foundation
import TestSupport
import Testing

@testable import ProcessSupport

/// A node that starts empty and cut off, and gives no lists during its startup protection.
extension SideBySideTests.KubernetesImportTests {
    private static let protection =
        "enableprotect = true\nregistry.startup_protection_seconds = 3600\n"

    private func start(_ node: NodeProcess, backfilling port: UInt16) throws -> ChildProcess {
        try start(node, "--server", "127.0.0.1:\(node.port),127.0.0.1:\(port)")
    }

    @Test func `a cut-off node follows the pods before its protection ends`() throws {
        let (node, cutOff) = (try NodeProcess(), try NodeProcess(Self.protection))
        let importer = try start(node, backfilling: cutOff.port)
        try #require(try eventually(within: 30) { try cutOff.count(of: "register") >= 3 })
        api.delete("two")
        #expect(try eventually(within: 30) { try cutOff.count(of: "cancel") >= 1 })
        #expect(try node.lists("a", "b") && !cutOff.givesLists)
        stop(importer)
    }

    @Test func `a backfill goes on after a restart, and the node opens with the right pods`() throws
    {
        let ports = [try ReservedPort(), try ReservedPort()]
        let links = try ports.map { try TCPProxy(to: $0.number) }
        for link in links { link.set(.broken) }
        let seats = try NodeGroup(["sh001", "sh001"], proxies: links, ports: ports, starts: false)
            .seats
        let group = try NodeGroup(seats) { seat in
            (seat.name == "node2" ? Self.protection : "")
                + NodeGroup.settings(of: seat, among: seats)
        }
        let (node, cutOff) = (try group[0], try group[1])
        var importer = try start(node, backfilling: cutOff.port)
        try #require(try eventually(within: 30) { try cutOff.count(of: "register") >= 3 })
        stop(importer)

        // Only the other side hears of the end of c, so the third importer has never seen that pod.
        api.put("two", pods("d"))
        importer = try start(node)
        try #require(try node.lists("a", "b", "d"))
        stop(importer)
        importer = try start(node, backfilling: cutOff.port)
        #expect(try eventually(within: 30) { try cutOff.count(of: "cancel") >= 1 })
        stop(importer)

        api.put("one", pods("a", "e"))
        importer = try start(node)
        try #require(try node.lists("a", "d", "e") && !cutOff.givesLists)
        stop(importer)
        for link in links { link.set(.open) }
        // Only a peer that has refilled can end the protection.
        try #require(try eventually(within: 60) { try cutOff.givesLists })
        for each in [cutOff, node] {
            #expect(try each.upHosts.sorted() == ["a", "d", "e"].map { "\($0).shop.east.k8s" })
        }
        withExtendedLifetime(links) {}
    }

    @Test func `an event does not wait for the whole backfill of a slow node`() throws {
        let (node, cutOff) = (try NodeProcess(), try NodeProcess(Self.protection))
        let link = try TCPProxy(to: cutOff.port)
        link.set(.slow(milliseconds: 400))
        api.put("many", (0..<400).map { SliceText.pod("m\($0)") }, app: "many")
        let importer = try start(node, backfilling: link.port)
        try #require(try eventually(within: 60) { try cutOff.count(of: "register") > 0 })
        api.put("two", pods("c", "d"))
        #expect(try node.lists("a", "b", "c", "d") && cutOff.count(of: "register") < 400)
        stop(importer)
        withExtendedLifetime(link) {}
    }
}

extension NodeProcess {
    fileprivate var givesLists: Bool {
        get throws { try get(Self.fetch("demo.app")).code != -500 }
    }
}
