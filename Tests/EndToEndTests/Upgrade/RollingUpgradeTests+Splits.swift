import TestSupport
import Testing

@testable import ProcessSupport

extension RollingUpgradeTests {
    @Test func `a node of the release follows a split`() throws {
        let group = try startGroup(["sh001", "sh001", "sh002"])
        for index in [0, 2] { try upgrade(index, in: group) }
        for (host, version) in [("old", "1"), ("new", "2")] {
            let fields = [("version", version), ("metadata", #"{"discovery.lease":"1h"}"#)]
            #expect(try group[0].register(host, fields).code == 0)
        }
        for node in group.nodes { #expect(try eventually { try node.upHosts.count == 2 }) }
        for (route, form) in [("split", "shares=2=0"), ("warm-up", "seconds=60")] {
            let reply = try group[2].post("/discovery/\(route)", "env=dev&appid=demo.app&\(form)")
            let unable = try reply.json["data"]["unable"].list.map { try $0.string }
            #expect(unable == [])
        }
        #expect(try group.nodes.map { try $0.upHosts.count } == [1, 1, 1])

        func figures(_ name: String) throws -> [Int] {
            try [(0, 1), (1, 0)].map { try group[$0].peerMetric(name, group.seats[$1]) }
        }
        func awaitComparisons() throws {
            let counted = try figures("comparisons_total")
            #expect(
                try eventually {
                    try zip(figures("comparisons_total"), counted).allSatisfy {
                        $0 > $1 + 1
                    }
                })
        }
        try awaitComparisons()
        let repairs = try figures("repairs_total")
        try awaitComparisons()
        #expect(try figures("repairs_total") == repairs)
        #expect(!(try group[1].get("/discovery/fetch/all").text.contains(#""weight":"1000""#)))

        try upgrade(1, in: group)
        #expect(try eventually { try group[1].upHosts == ["old"] })
        #expect(try group[1].stop() == .exited(0))
        try group.start(1, program: released)
        #expect(try eventually { try group[1].upHosts == ["old"] })
    }

    private func upgrade(_ index: Int, in group: NodeGroup) throws {
        #expect(try group[index].stop() == .exited(0))
        try group.start(index)
        try group.waitUntilMet()
    }
}
