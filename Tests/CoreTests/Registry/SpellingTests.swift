import TestSupport
import Testing

@testable import DiscoveryCore

/// Apps whose names differ only in case.
struct SpellingTests {
    @Test(arguments: [true, false])
    func `spellings are one app unless teams are kept apart`(isolatesApps: Bool) {
        let node = TestNode { $0.isolatesApps = isolatesApps }
        for app in ["Shop", "shop", "other"] { _ = node.register("h1", app: app) }
        let found = node.node.lookUp(.app([appKey("shop")])) { _ in true }
        #expect(found.app == appKey("shop"))
        #expect(found.spellings == (isolatesApps ? [] : [appKey("Shop"), appKey("shop")]))
    }

    @Test(arguments: [true, false])
    func `a dead spelling is left out beside a healthy one`(hasHealthy: Bool) throws {
        func view(_ app: String, _ liveness: Liveness) -> AppView {
            var (group, conditions) = (ZoneGroup(name: Array("z".utf8)), Conditions())
            conditions.liveness = liveness
            let instance = Instance(
                key: key(app, app: app), content: content(), status: .up, registered: 1,
                upSince: 1, version: 1, conditions: conditions)
            group.insert(instance, slot: 0)
            let statuses = InstanceStatus.up.mask
            return AppView(
                app: appKey(app), latest: 1, zones: [.init(group, statuses: statuses) { _ in 1 }],
                env: nil, schedule: nil, filter: nil, statuses: statuses, made: 0)
        }
        let views = [view("Shop", .unknown), view("shop", hasHealthy ? .healthy : .unknown)]
        #expect(try #require(AppView.merging(views)).instanceCount == (hasHealthy ? 1 : 2))
    }
}
