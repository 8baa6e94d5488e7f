import TestSupport
import Testing

@testable import DiscoveryCore

@Suite struct RecentChangesTests {
    private let node = TestNode { $0.lease = TimeSpan.hour }

    private func changes() throws -> CatalogView {
        let id = node.send { id, _ in
            .requested(id, .query(Query(.changes(env: Array("dev".utf8)))))
        }
        let view: CatalogView? = if case .catalog(let view)? = node.take(id) { view } else { nil }
        return try #require(view)
    }

    @Test func `the changes of an env are listed for three minutes, except for denied apps`()
        throws
    {
        for host in ["old", "gone"] { _ = node.register(host) }
        node.wait(RecentChanges.window + TimeSpan.second)
        _ = node.cancel("gone")
        _ = node.register("new", app: "c.d")
        _ = node.register("far", env: "uat")
        _ = node.renew("old")
        let view = try changes()
        #expect(
            view.changes?.all.map(\.key.host) == ["new", "gone"] && view.changes?.isComplete == true
        )
        #expect(view.filter { $0 == appKey("a.b") }.changes?.all.map(\.removed?.host) == ["gone"])
        #expect(try changes() === view)
    }

    @Test func `a log that has overflowed says so until the window has passed`() {
        var log = ChangeLog()
        for _ in 0...RecentChanges.countMax { log.append(key("a")) }
        let env = Array("dev".utf8)
        #expect(log.changes(in: env).all.count == RecentChanges.countMax)
        #expect(!log.changes(in: env).isComplete)
        log.time = Instant(after: RecentChanges.window + 1)
        #expect(log.changes(in: env).isComplete && log.changes(in: env).all.isEmpty)
    }
}
