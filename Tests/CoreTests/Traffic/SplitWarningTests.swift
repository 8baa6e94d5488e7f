import TestSupport
import Testing

@testable import DiscoveryCore

/// A split that surprises is announced by its preview, or later by the log and the list of rules.
struct SplitWarningTests {
    private let node = TestNode()
    private let subject = OperatorRule.Subject.split(appKey("a.b"))

    init() { node.announce("d1") }

    private var listed: [String] { node.node.trafficRules(at: node.now).warnings }
    private var logged: [String] {
        node.notes.compactMap { if case .splitProblem(_, let text) = $0 { text } else { nil } }
    }

    private func preview(_ rule: OperatorRule) -> SplitEffect? {
        node.steer(subject, rule, isDryRun: true)?.trafficReport?.effect.split
    }

    @Test(arguments: [OperatorRule.split(["3": 0]), .end])
    func `a preview shows a version that comes back`(rule: OperatorRule) {
        node.deploy("1", count: 3)
        node.deploy("2", count: 3)
        node.steer(subject, .split(["2": 0]))
        let effect = preview(rule)
        #expect(effect?.values.map { [$0.before, $0.after] } == [[1_000, 500], [0, 500]])
        #expect(effect?.warnings.first == "version 2 has no requests at present, and gets some")
    }

    @Test func `a preview warns of a canary that loses its name`() {
        node.deploy("1", count: 3)
        node.deploy("2", count: 1)
        node.steer(subject, .split(["2": 5]))
        let warning = preview(.split(["v2": 0]))?.warnings.first
        #expect(warning?.hasPrefix("version 2 loses its limit of 5 %") == true)
    }

    @Test func `a preview has a bounded number of rows`() {
        for version in 0..<60 { node.deploy("\(version)", count: 1) }
        let rows = preview(.split(["9": 1]))?.values ?? []
        #expect(rows.count == 42 && rows.last?.value == nil && rows.last?.count == 19)
    }

    @Test func `a canary that is alone in its zone`() {
        node.deploy("1", count: 3)
        node.deploy("2", count: 1, zone: "x")
        let warning = "version 2 gets far more than its 5 % in x"
        #expect(preview(.split(["2": 5]))?.warnings.map { $0.hasPrefix(warning) } == [true])
        node.steer(subject, .split(["2": 5]))
        #expect(listed.map { $0.hasPrefix("split of dev/a.b: \(warning)") } == [true])
    }

    @Test func `a canary that is patched in place`() {
        node.deploy("1", count: 3)
        node.deploy("2", count: 1)
        node.steer(subject, .split(["2": 5]))
        #expect(listed.isEmpty && logged.isEmpty)
        _ = node.register("2-0", release: "2.1")
        node.wait(TimeSpan.second)
        node.deploy("1", count: 4)
        let warning = "no instance that takes traffic has version 2, so the others share its 5 %"
        #expect(logged == [warning] && listed == ["split of dev/a.b: \(warning)"])
        node.update(.split(["2": 0, "2.1": 5]))
        #expect(listed == ["split of dev/a.b: no instance has version 2"])
        node.steer(subject, .end)
        #expect(listed.isEmpty)
    }

    @Test func `an instance that is left with the requests of many`() {
        node.deploy("1", count: 7)
        node.deploy("2", count: 7)
        node.steer(subject, .split(["2": 50]))
        for number in 1..<7 { _ = node.cancel("2-\(number)") }
        node.wait(TimeSpan.second)
        #expect(logged.map { $0.contains("three times") } == [true] && listed.count == 1)
    }

    @Test func `a rollback that is suspended, and holds again`() {
        node.deploy("1", count: 1)
        node.deploy("2", count: 1)
        node.steer(subject, .split(["2": 0]))
        _ = node.cancel("1-0")
        node.wait(TimeSpan.second)
        #expect(logged.last?.hasPrefix("instances with 0 % take the requests") == true)
        #expect(listed.first?.contains("instances with 0 %") == true)
        node.deploy("1", count: 1)
        node.wait(TimeSpan.second)
        node.steer(subject, .end)
        let filter = EventFilter(env: Array("dev".utf8), appid: Array("a.b".utf8))
        let events = node.page(node.askForEvents(.since(.min), filter))?.events.suffix(5) ?? []
        #expect(
            events.map(\.kind) == [
                .cancelled, .exempted, .registered, .exemptionEnded, .ruleCleared,
            ])
        #expect(events.dropFirst().first?.ruleName == "split of dev/a.b" && listed.isEmpty)
    }

    @Test func `a scheduler file with an unknown zone`() {
        node.deploy("1", count: 1)
        let share = ZoneSchedule.Share(zone: Array("sh01".utf8), weight: 1)
        node.schedule("a.b", [.init(caller: Array("sh001".utf8), shares: [share])])
        #expect(listed.map { $0.hasSuffix("no node is in zone sh01") } == [true])
        #expect(node.node.trafficRules(of: appKey("a.c"), at: node.now).warnings.isEmpty)
    }
}
