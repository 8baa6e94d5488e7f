import TestSupport
import Testing

@testable import DiscoveryCore

/// Each way out of traffic, and back, is one event of the cluster.
struct HealthEventTests {
    private let rig = CheckRig(["sh001": ["d1", "d2", "d3"]])

    private func kinds(at node: String = "d2") -> [Event.Kind] {
        let filter = EventFilter(env: Array("dev".utf8), appid: Array("a.b".utf8))
        let id = rig[node].askForEvents(.since(.min), filter)
        rig.run(seconds: 1)
        return rig[node].page(id)?.events.map(\.kind) ?? []
    }

    @Test(arguments: [CheckRun.Result.status(503), .timedOut("timed out")], [false, true])
    func `a check of a service or of its machine`(result: CheckRun.Result, isOfMachine: Bool) {
        let ids = [(ExternalIDs.idsKey, "service/a"), (ExternalIDs.hostsKey, "a")]
        if isOfMachine {
            rig.register("a", more: ids)
            rig.register("disk", "http://a:80/ interval=1s", more: ids, app: "discovery.machines")
        } else {
            rig.register("a", "/ interval=1s")
        }
        rig.run(seconds: 3)
        rig.results["a"] = result
        rig.run(seconds: 15)
        #expect(rig.lists("a") == [false, false, false])
        rig.results = [:]
        rig.run(seconds: 5)
        #expect(kinds() == [.registered, .critical, .passing])
    }

    @Test func `a report of a client is an event only if it has another state`() {
        rig.register("a", "ttl=1h")
        for (state, note) in [
            ("passing", "1"), ("passing", "2"), ("warning", "2"), ("critical", "2"),
            ("critical", "3"), ("passing", "3"),
        ] {
            let report = #"{"c":{"output":"\#(note)","status":"\#(state)"}}"#
            let entry = InstanceContent.Entry(
                key: Array(OperatorActions.reportsKey.utf8), value: Array(report.utf8))
            let status: InstanceStatus = state == "critical" ? .waiting : .up
            _ = rig["d1"].set([.init(key: key("a"), status: status, metadata: .merged([entry]))])
            rig.run(seconds: 1)
        }
        #expect(kinds() == [.registered, .warning, .critical, .passing])
    }
}
