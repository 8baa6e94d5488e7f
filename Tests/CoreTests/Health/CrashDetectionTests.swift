import Synchronization
import Testing

@testable import DiscoveryCore

/// What one node makes of hang-ups, late renewals and probes.
@Suite final class CrashDetectionTests {
    private let test = TestNode()
    /// By address; the others are open.
    private var ports: [String: Probe.Result] = [:]
    private var called: [String] = []
    private let refused = Probe.Result.refused(port: 80)

    init() { test.allowProbes() }

    private func run(milliseconds: Int) {
        let end = test.now.monotonic + milliseconds * TimeSpan.millisecond
        while test.now.monotonic < end {
            let next = min(end, test.node.nextDeadline ?? end)
            test.wait(max(next, test.now.monotonic) - test.now.monotonic)
            called += test.answerProbes { ports[$0] ?? .open }
        }
    }

    /// Each host has registered on a connection of its own, numbered from 1, and was found open.
    private func start(_ hosts: String...) {
        for (index, host) in hosts.enumerated() { test.register(host, on: UInt32(index + 1)) }
        run(milliseconds: 1_000)
        called = []
    }

    @Test func `an instance is probed once, and not again while it renews`() {
        test.register("a", on: 1)
        for _ in 0..<10 {
            run(milliseconds: 30_000)
            test.renew("a", on: 1)
        }
        #expect(called == ["a"])
    }

    @Test func `a hang-up and a port that refuses take the instance out, and wake polls`() {
        start("a", "b")
        let poll = test.poll([("a.b", test.latest())])
        ports["a"] = refused
        test.close(1)
        run(milliseconds: 150)
        #expect(test.take(poll)?.view?.hosts == ["b"])
        #expect(test.held("a")?.status == .waiting && test.held("a")?.ownStatus == .up)
        #expect(called == ["a", "a"])
    }

    @Test func `the listener may close after the connection`() {
        start("a", "b")
        test.close(1)
        run(milliseconds: 350)
        ports["a"] = refused
        run(milliseconds: 250)
        #expect(test.listed == ["b"])
    }

    @Test func `all instances of one connection are suspected`() {
        for host in ["a", "b", "c"] { test.register(host, on: 7) }
        run(milliseconds: 1_000)
        test.renew("b", on: 8)
        ports = ["a": refused, "b": refused, "c": refused]
        test.close(7)
        run(milliseconds: 1_000)
        #expect(test.listed == ["b"])
    }

    @Test func `a client that connects for each renewal is probed only when it is late`() {
        start("a", "b")
        test.renew("a", on: 9)
        test.close(9)
        ports["a"] = refused
        run(milliseconds: 30_000)
        test.renew("b", on: 2)
        #expect(called.isEmpty)
        run(milliseconds: 6_000)
        #expect(test.listed == ["b"])
    }

    @Test func `a connection that the node closes is no suspicion`() {
        start("a")
        test.close(1, byClient: false)
        run(milliseconds: 5_000)
        #expect(called.isEmpty)
    }

    @Test(arguments: [Probe.Result.open, .unknown])
    func `neither an open port nor a time-out is a crash`(result: Probe.Result) {
        start("a")
        ports["a"] = result
        test.close(1)
        run(milliseconds: 5_000)
        #expect(test.listed == ["a"] && called.count == 4)
    }

    @Test func `one refusal is not enough`() {
        start("a")
        ports["a"] = refused
        test.close(1)
        run(milliseconds: 60)
        #expect(called == ["a"])
        ports["a"] = .open
        run(milliseconds: 5_000)
        #expect(test.listed == ["a"])
    }

    @Test func `a port that was never open is tried ever more rarely, and shows no crash`() {
        ports["a"] = refused
        test.register("a", on: 1)
        for renewal in 1...40 as ClosedRange<UInt32> {
            run(milliseconds: 30_000)
            test.close(renewal)
            test.renew("a", on: renewal + 1)
        }
        #expect(test.listed == ["a"] && called.count == 2 + 5)
    }

    @Test func `a provider that listens late is watched from then on`() {
        ports["a"] = refused
        start("a", "b")
        ports["a"] = .open
        run(milliseconds: 3_000)
        ports["a"] = refused
        test.close(1)
        run(milliseconds: 1_000)
        #expect(test.listed == ["b"])
    }

    @Test func `an open port of the previous process does not count for the next process`() {
        start("a")
        ports["a"] = refused
        test.close(1)
        run(milliseconds: 60)
        test.register("a", on: 2)
        run(milliseconds: 1_000)
        test.close(2)
        run(milliseconds: 50_000)
        #expect(test.listed == ["a"])
    }

    @Test(arguments: [Probe.Result.open, .unknown])
    func `another address that does not refuse keeps the instance`(other: Probe.Result) {
        test.register("a", on: 1, addrs: ["x", "forbidden", "y"])
        run(milliseconds: 1_000)
        #expect(called == ["x", "y"])
        ports = ["x": refused, "y": other]
        test.close(1)
        run(milliseconds: 1_000)
        #expect(test.listed == ["a"])
    }

    @Test func `an instance with too many addresses is not probed at all`() {
        test.register("a", on: 1, addrs: (0..<9).map { "x\($0)" })
        run(milliseconds: 50_000)
        #expect(called.isEmpty)
    }

    @Test func `a renewal makes the results of an earlier probe void`() {
        start("a")
        ports["a"] = refused
        test.close(1)
        run(milliseconds: 60)
        test.wait(60 * TimeSpan.millisecond)
        #expect(test.probes.count == 1)
        test.renew("a", on: 2)
        run(milliseconds: 1_000)
        #expect(test.listed == ["a"])
    }

    @Test func `a renewal ends a crash report, and an update does not`() {
        start("a")
        ports["a"] = refused
        test.close(1)
        run(milliseconds: 1_000)
        #expect(test.set([.init(key: key("a"), status: .up)])?.code == 0)
        #expect(test.listed.isEmpty && test.node.expectedCount == 0)
        #expect(test.renew("a", on: 2)?.instance?.status == .up)
        #expect(test.listed == ["a"] && test.node.expectedCount == 1)
    }

    @Test func `an edit prolongs no lease, and its connection is not the provider's`() {
        start("a")
        run(milliseconds: 10_000)
        #expect(test.edit("a", metadata: [("weight", "30")]) == 0)
        test.close(.max)
        run(milliseconds: 1_000)
        #expect(called.isEmpty)
        run(milliseconds: 80_000)
        #expect(test.hosts().isEmpty)
    }

    @Test func `half of all instances crash, and go at the end of their leases`() {
        let hosts = (100..<300).map { "h\($0)" }
        for (index, host) in hosts.enumerated() { test.register(host, on: UInt32(index + 1)) }
        for round in 0..<7 {
            run(milliseconds: 30_000)
            for index in 0..<(round < 4 ? 200 : 100) {
                test.renew(hosts[index], on: UInt32(index + 1))
            }
            guard round == 3 else { continue }
            for index in 100..<200 {
                ports[hosts[index]] = refused
                test.close(UInt32(index + 1))
            }
            run(milliseconds: 500)
            #expect(test.listed == Array(hosts[..<100]))
        }
        #expect(test.hosts() == Array(hosts[..<100]))
        #expect(!test.notes.contains { if case .protectionEntered = $0 { true } else { false } })
    }

    @Test func `probes are bounded, and those of new instances leave room for a suspicion`() {
        start("a")
        for index in 2..<200 as Range<UInt32> { test.register("h\(index)", on: index) }
        test.wait(TimeSpan.second)
        let routine = test.probes.count
        #expect(routine == 24)
        test.close(1)
        test.wait(100 * TimeSpan.millisecond)
        #expect(test.probes.dropFirst(routine).map(\.addresses) == [[Array("a".utf8)]])
    }

    @Test func `repeated probes that time out do not hold up a new instance`() {
        for index in 1..<200 as Range<UInt32> {
            ports["h\(index)"] = .unknown
            test.register("h\(index)", on: index)
        }
        run(milliseconds: 1_000)
        test.wait(3 * TimeSpan.second)
        #expect(test.probes.count == 16)
        test.register("a", on: 999)
        test.wait(300 * TimeSpan.millisecond)
        #expect(test.probes.dropFirst(16).map(\.addresses) == [[Array("a".utf8)]])
    }

    @Test func `a client that comes from another address is judged anew`() {
        test.send { _, _ in .probesAllowed { _ in .ifClientIs((0, 2)) } }
        test.register("a", on: 1)
        run(milliseconds: 1_000)
        #expect(called.isEmpty)
        test.renew("a", on: 2, from: 2)
        run(milliseconds: 1_000)
        #expect(called == ["a"])
    }

    @Test func `no foreign address keeps the client's own address from being noticed`() {
        test.send { _, _ in .probesAllowed { _ in .ifClientIs((0, 2)) } }
        let sources: Range<UInt64> = 3..<1_003
        for source in sources {
            test.register("h\(source)", on: 1)
            test.renew("h\(source)", on: 2, from: source)
            test.renew("h\(source)", on: 3, from: 2)
        }
        run(milliseconds: 3_000)
        #expect(Set(called).count == sources.count)
    }

    @Test func `heartbeats from changing addresses seldom ask the rule again`() {
        let questions = Mutex(0)
        let rule: ProbeRule = { _ in
            questions.withLock { $0 += 1 }
            return .ifClientIs((0, 2))
        }
        test.send { _, _ in .probesAllowed(rule) }
        test.register("a", on: 1)
        for source: UInt64 in 3..<1_003 { test.renew("a", on: 2, from: source) }
        run(milliseconds: 1_000)
        let count = questions.withLock { $0 }
        #expect(count < 50)
        #expect(called.isEmpty)
    }

    @Test func `a node without a rule never probes`() {
        let other = TestNode()
        other.register("a", on: 1)
        other.wait(TimeSpan.second)
        other.close(1)
        other.wait(TimeSpan.minute)
        #expect(other.probes.isEmpty)
    }
}
