import TestSupport
import Testing

@testable import DiscoveryCore

@Suite struct CatalogDiffTests {
    private let rig = CatalogRig()

    private func view() throws -> CatalogView {
        guard case .catalog(let view) = try rig.outcome(.allCatalogs) else {
            throw Failure("no catalog")
        }
        return view
    }

    @Test func `a change replaces one page of apps`() throws {
        for number in 0..<200 { try rig.register(Sample(appid: "a\(number)")) }
        let old = try view()
        try rig.register(Sample(appid: "a70", version: "2"))
        let shared = zip(old.pages, try view().pages).map {
            $0.apps.span.isIdentical(to: $1.apps.span)
        }
        #expect(shared == [true, false, true, true])
    }

    /// Apps of several blocks, and several pages of small ones that come and go.
    @Test func `a diff has exactly the instances that differ, in order`() throws {
        let seed = Seed("LIST_SEED")
        var random = seed.generator
        var old = try view()
        for round in 0..<20 {
            for _ in 0..<(round == 0 ? 900 : random.next() % 40) {
                let sample =
                    random.next() % 2 > 0
                    ? Sample(appid: "big", hostname: "h\(random.next() % 1_000)")
                    : Sample(
                        env: "e\(random.next() % 2)", appid: "a\(random.next() % 150)",
                        zone: "z\(random.next() % 2)")
                if round > 0, random.next() % 2 == 0 {
                    try rig.cancel(sample.instance().key)
                } else {
                    try rig.register(sample)
                }
            }
            let new = try view()
            rig.node.checkInvariants()
            #expect(new.apps.flatMap(\.instances).count == rig.instances.count, "\(seed)")
            let both = [old, new].map { view in
                Dictionary(view.apps.flatMap(\.instances).map { ($0.key, $0) }) { $1 }
            }
            let expected = Set(both[0].keys).union(both[1].keys)
                .filter { both[0][$0] !== both[1][$0] }.sorted { $0.precedes(before: $1) }
            let changes = Array(try #require(CatalogDiff(from: .init(old), to: new)).changes)
            #expect(changes.map(\.key) == expected, "\(seed)")
            #expect(changes.allSatisfy { $0.old === both[0][$0.key] && $0.new === both[1][$0.key] })
            old = new
        }
    }

    @Test func `a diff is given up beyond its limit`() throws {
        for host in ["a", "b", "c"] { try rig.register(Sample(hostname: host)) }
        let old = try view()
        try rig.register(Sample(hostname: "b", version: "2"))
        let (new, one) = (try view(), old.byteCount / 3)
        #expect(CatalogDiff(from: .init(old), to: new, bytesMax: one) != nil)
        #expect(CatalogDiff(from: .init(old), to: new, bytesMax: one - 1) == nil)
        #expect(CatalogDiff(from: .init(), to: new, bytesMax: 2 * one) == nil)
    }
}
