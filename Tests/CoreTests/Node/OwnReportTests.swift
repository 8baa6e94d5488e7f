import TestSupport
import Testing

@testable import DiscoveryCore

/// An instance's own reports of its status, beside the overrides of operators.
@Suite struct OwnReportTests {
    private let rig = CheckRig(["sh001": ["d1", "d2"]])

    private var causes: [[Cause]?] { rig.nodes.map { $0.held("a")?.availability.causes } }

    private func send(_ operation: Operation, at address: String) {
        rig[address].send { id, _ in .requested(id, operation) }
        rig.run(seconds: 0.1)
    }

    private func endPartition() {
        rig.cluster.cuts = []
        rig.run(seconds: 15)
        #expect(agree(rig.nodes))
    }

    private func operatorAction(_ kind: OperatorActions.Kind, _ value: String, at node: String) {
        let entries = SetRequest.Metadata.merged([kind.entry(Array(value.utf8))])
        send(.set(SetRequest(changes: [.init(key: key("a"), metadata: entries)])), at: node)
    }

    private func register(at node: String, lease: String = "permanent") {
        rig.register("a", lease: lease, at: node)
        rig.run(seconds: 0.1)
    }

    /// The instance's own report of its status, as Eureka's API passes it on.
    private func report(own status: String, at node: String) {
        let value = Array(status.utf8)
        let entries = [
            OperatorActions.Kind.override.entry(value),
            .init(key: Array(OperatorActions.ownOverrideKey.utf8), value: value),
        ]
        var change = SetRequest.Change(key: key("a"), status: nil, metadata: .merged(entries))
        change.isOwnReport = true
        send(.set(SetRequest(changes: [change])), at: node)
    }

    @Test(arguments: ["DOWN", "OUT_OF_SERVICE"])
    func `an own report does not make an operator's override end with the instance`(own: String) {
        register(at: "d1", lease: "9s")
        operatorAction(.override, "OUT_OF_SERVICE", at: "d1")
        report(own: own, at: "d2")
        rig.run(seconds: 100)
        register(at: "d2", lease: "9s")
        #expect(causes == [[.override], [.override]])
    }

    @Test(arguments: ["DOWN", "OUT_OF_SERVICE"], [false, true])
    func `an own report does not replace an override that its node has missed`(
        own: String, hasRegisteredAgain: Bool
    ) {
        register(at: "d1")
        rig.split(["d1"], ["d2"])
        operatorAction(.override, "OUT_OF_SERVICE", at: "d1")
        rig.run(seconds: 2)
        if hasRegisteredAgain { register(at: "d1") }
        report(own: own, at: "d2")
        endPartition()
        #expect(rig.nodes.allSatisfy { $0.held("a")?.content.hasOperatorOverride == true })
    }

    @Test(arguments: ["d1", "d2"])
    func `an own report stays the instance's through a registration`(node: String) {
        register(at: "d1")
        rig.split(["d1"], ["d2"])
        report(own: "DOWN", at: "d1")
        register(at: node)
        endPartition()
        #expect(rig.nodes.allSatisfy { $0.held("a")?.content.hasOwnOverride == true })
    }

    @Test func `an own report with the version of an equal override of an operator gives way`() {
        var actions = OperatorActions()
        actions.override = Array("DOWN".utf8)
        let versions = ActionVersions(all: RecordVersion(2))
        let operators = ActionLog(actions, versions)
        actions.isOwnOverride = true
        var (one, other) = (ActionLog(actions, versions), operators)
        let changes = [other.merge(one), one.merge(operators)]
        #expect(changes == [false, true] && one == operators && other == operators)
    }

    @Test(arguments: [["UP", "DOWN"], ["DOWN", "UP"]])
    func `the last own report wins, however many another node has taken`(statuses: [String]) {
        register(at: "d1")
        rig.split(["d1"], ["d2"])
        for _ in 0..<3 { report(own: statuses[0], at: "d1") }
        report(own: statuses[1], at: "d2")
        endPartition()
        #expect(rig.nodes.allSatisfy { $0.held("a")?.actions.override == Array(statuses[1].utf8) })
    }

    @Test func `an own report of UP ends an override, and an override of UP masks no failure`() {
        register(at: "d1")
        operatorAction(.override, "OUT_OF_SERVICE", at: "d1")
        report(own: "UP", at: "d2")
        #expect(causes == [[], []])
        operatorAction(.override, "UP", at: "d1")
        report(own: "DOWN", at: "d2")
        #expect(causes == [[.override], [.override]])
    }
}
