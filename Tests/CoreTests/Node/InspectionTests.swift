import TestSupport
import Testing

@testable import DiscoveryCore

/// What the dashboard gets from a node.
struct InspectionTests {
    private let node = TestNode()

    private func inspect(app: AppKey? = nil) -> (inspection: Inspection, view: EnvView?)? {
        let id = node.send { id, _ in
            .requested(id, .inspect(env: Array("dev".utf8), app: app, listsApps: app == nil))
        }
        guard case .inspection(let inspection, let view) = node.take(id) else { return nil }
        return (inspection, view)
    }

    @Test func `the page of one app gets no other app, and waits for no full view`() throws {
        _ = (node.register("h1"), node.register("h2", app: "other"))
        node.wait(TimeSpan.second)
        for _ in 0..<2 {
            let (inspection, view) = try #require(inspect(app: appKey("a.b")))
            #expect(inspection.inspected?.instances.map(\.host) == ["h1"])
            #expect(inspection.heartbeatAges == [TimeSpan.second])
            #expect(view == nil)
        }
    }

    @Test func `the counts of an app follow its instances`() throws {
        node.fill(["x": 2, "y": 3])
        _ = (node.register("w", status: .waiting), node.register("h1", env: "uat"))
        node.steer(.zone("x"), .forAnHour)
        _ = node.cancel("y0", zone: "y")
        let apps = try #require(inspect()?.view?.apps)
        let states: [InstanceState] = [.serving, .evacuated, .waiting, .failing]
        #expect(apps.map { states.map($0.count) } == [[2, 2, 1, 0]])
    }

    @Test func `each instance is overdue by its own lease`() throws {
        _ = (node.register("late", zone: "x"), node.register("timely", zone: "x"))
        for lease in ["1h", "80s", "permanent"] {
            _ = node.register(lease, zone: "y", metadata: [("discovery.lease", lease)])
        }
        node.wait(65 * TimeSpan.second)
        _ = node.renew("timely", zone: "x")
        let view = try #require(inspect()?.view)
        #expect(view.apps.map { view.overdueCount(of: $0, after: TimeSpan.minute) } == [2])
        let ages = view.heartbeatAges(columns: 6, lease: 90 * TimeSpan.second)
        #expect(ages[Array("x".utf8)] == [1, 0, 0, 1, 0, 0])
        #expect(ages[Array("y".utf8)] == [1, 0, 0, 0, 1, 0])
    }
}
