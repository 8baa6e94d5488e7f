import DiscoveryClientRules
import Testing

@Suite struct PollCursorTests {
    /// Defect: after a cut between two nodes, consumers that changed to the other one dropped the
    /// providers that it did not know yet.
    @Test func `a new node says that an app is gone only after its providers could renew there`() {
        let start = ContinuousClock.now
        var cursor = PollCursor()
        cursor.answered(by: "a", now: start)
        _ = cursor.heard(5, of: "app")
        func latest(_ node: String, after seconds: Int) -> Int64 {
            cursor.latest(
                of: "app", at: node, hasList: true, now: start + .seconds(seconds))
        }
        #expect(latest("a", after: 100) == 5)
        #expect(latest("b", after: 100) == 0)
        cursor.answered(by: "b", now: start + .seconds(100))
        #expect(latest("b", after: 134) == 0)
        #expect(latest("b", after: 136) == 1)
    }
}
