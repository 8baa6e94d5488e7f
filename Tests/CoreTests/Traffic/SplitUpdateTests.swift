import TestSupport
import Testing

@testable import DiscoveryCore

struct SplitUpdateTests {
    private let node = TestNode()
    private let subject = OperatorRule.Subject.split(appKey("a.b"))

    init() { for version in ["1", "2", "3"] { node.deploy(version, count: 3) } }

    private func rule(_ text: String) -> OperatorRule {
        var rule = OperatorRule(length: OperatorRule.endless)
        let shares = text.split(separator: ",").map { $0.split(separator: "=") }
        rule.split = Split(
            by: .version,
            shares.map { .init(value: Array($0[0].utf8), percent: Int64($0[1]) ?? -1) })
        return rule
    }

    @Test(arguments: [
        // A rolled-back version, and one that a promotion has replaced, stay out.
        ("2=0", "4=0", "2=0,4=0"), ("2=100", "3=5", "2=95,3=5"),
        // A rollback with a typing mistake changes no share.
        ("2=5", "v2=0", "2=5,v2=0"),
        ("2=5,3=20", "2=25", "2=25,3=20"), ("2=5,3=70", "2=0", "2=0,3=75"),
        ("2=50,3=30", "1=90", "1=90,2=0,3=10"),
        // The remainder has no instance any more, so its percentage would be lost.
        ("2=5,3=0", "1=90", "1=90,2=10,3=0"),
        // A version that is gone takes nothing while another can.
        ("0=80,2=10", "2=0", "0=80,2=0"),
        ("1=100,2=0,a=0,b=0,c=0,d=0,e=0,f=0", "3=5", "1=95,3=5,a=0,b=0,c=0,d=0,e=0,f=0"),
    ])
    func `an update changes what it names, and the largest other subset`(
        present: String, changes: String, result: String
    ) {
        node.steer(subject, rule(present), isForced: true)
        node.update(rule(changes), isForced: true)
        #expect(node.splitInForce?.text == "version \(result)")
    }

    @Test func `an app without a split gets one`() {
        node.update(.split(["3": 5]))
        #expect(node.permille(of: "3") == 50)
    }

    @Test func `an update that would revive a version is refused, even with force`() {
        node.steer(subject, .split(["2": 100]))
        let refusal = node.update(.split(["2": 0]), isForced: true)?.refusalText
        #expect(refusal?.hasSuffix("name the one that gets them too (the app has 1, 3)") == true)
        node.update(.split(["2": 0, "1": 100]))
        #expect(node.hostsInTraffic() == ["1-0", "1-1", "1-2"])
    }

    @Test func `a ninth value takes no name that keeps a version out`() {
        node.steer(subject, rule("a=0,b=0,c=0,d=0,e=0,f=0,g=0,h=0"))
        #expect(node.update(.split(["i": 0]))?.refusalText.contains("at most 8 values") == true)
    }

    @Test func `an update keeps the key of the split`() {
        let track = Split.Key.metadata(Array("track".utf8))
        node.steer(subject, .split(["blue": 0], by: track))
        let refusal = node.update(.split(["2": 0]), by: .version)?.refusalText
        #expect(refusal?.hasPrefix("the app is split by meta.track") == true)
        node.update(.split(["green": 0]))
        #expect(node.splitInForce?.text == "meta.track blue=0,green=0")
    }

    @Test func `only a percentage that was typed needs force`() {
        node.steer(subject, .split(["gone": 5]), isForced: true)
        #expect(node.update(.split(["typo": 5]))?.refusalText.contains("force=true") == true)
        let effect = node.update(.split(["3": 0]))?.trafficReport?.effect.split
        #expect(effect?.warnings.map { $0.contains("version gone") } == [true])
    }

    @Test func `an update does not undo a rollback that is still on its way`() {
        let rig = CheckRig(["sh001": ["d1", "d2"]])
        func update(_ percents: KeyValuePairs<String, Int64>, at address: String) -> Outcome? {
            var request = TrafficRequest(subject, .split(percents))
            request.change = .update(by: nil)
            let id = rig[address].send { id, _ in .requested(id, .steer(request)) }
            rig.run(seconds: 0.5)
            return rig[address].take(id)
        }
        for version in ["1", "2"] { rig["d1"].deploy(version, count: 1) }
        _ = update(["2": 5], at: "d1")
        rig.cluster.transit = { from, _ in from == "d1" ? 2 * TimeSpan.second : .zero }
        _ = update(["2": 0], at: "d1")
        rig.run(seconds: 1.7)
        #expect(rig.nodes.map(\.splitInForce?.text) == ["version 2=0", "version 2=5"])
        #expect(update(["3": 0], at: "d2")?.refusalText.hasPrefix("a later split") == true)
        rig.run(seconds: 5)
        _ = update(["3": 0], at: "d2")
        #expect(rig.nodes.allSatisfy { $0.splitInForce?.text == "version 2=0,3=0" })
    }

    @Test(arguments: [false, true])
    func `an update that waits for a peer does not undo a later rollback`(isUpdate: Bool) {
        let rig = CheckRig(["sh001": ["d1", "d2"]])
        func send(_ percents: KeyValuePairs<String, Int64>, isUpdate: Bool) -> RequestID {
            var request = TrafficRequest(subject, .split(percents))
            if isUpdate { request.change = .update(by: nil) }
            let id = rig["d1"].send { id, _ in .requested(id, .steer(request)) }
            rig.run(seconds: 0.3)
            return id
        }
        for version in ["1", "2"] { rig["d1"].deploy(version, count: 1) }
        _ = send(["2": 5], isUpdate: false)
        rig.cluster.transit = { from, _ in from == "d1" ? TimeSpan.second : .zero }
        let update = send(["2": 50], isUpdate: true)
        let rollback = send(["2": 0], isUpdate: isUpdate)
        rig.run(seconds: 5)
        // Two updates wait equally long, and so are carried out in their order.
        #expect(rig["d1"].take(update)?.refusalText.hasPrefix("a later command") == !isUpdate)
        #expect(rig["d1"].take(rollback)?.trafficReport != nil)
        #expect(rig.nodes.allSatisfy { $0.splitInForce?.text == "version 2=0" })
    }

    @Test func `an update finds a rollback behind hundreds of events`() {
        let rig = CheckRig(["sh001": ["d1", "d2"]])
        for version in ["1", "2"] { rig["d1"].deploy(version, count: 1) }
        rig["d1"].steering(subject, .split(["2": 50]))
        rig.run(seconds: 1)
        rig.cluster.firewalls = ["d1>d2"]
        rig["d1"].steering(subject, .split(["2": 0]))
        for host in 0..<300 { _ = rig["d1"].registering("extra\(host)") }
        var request = TrafficRequest(subject, .split(["3": 0]))
        request.change = .update(by: nil)
        let id = rig["d2"].send { id, _ in .requested(id, .steer(request)) }
        rig.run(seconds: 0.1)
        #expect(rig["d2"].take(id)?.refusalText.hasPrefix("a later split") == true)
    }
}
