import TestSupport
import Testing

@testable import DiscoveryCore

/// The time that a node works with if the clocks of the cluster differ.
struct ClusterClockTests {
    private static let day = TimeSpan.day

    /// A clock that was read once, of a machine that has run for an hour.
    private func makeClock() -> ClusterClock {
        var clock = ClusterClock(errorMax: Self.day)
        _ = clock.read(moment(), isAlone: true)
        return clock
    }

    private func moment(wall: TimeSpan = 0, after: TimeSpan = 0) -> Moment {
        Moment(
            wall: TestNode.start.wall + wall + after,
            monotonic: Instant(after: TimeSpan.hour + after))
    }

    /// Clocks of other nodes that are so much ahead of this one.
    private func others(_ leads: [TimeSpan]) -> [TimeSpan] {
        leads.map { (TestNode.start.wall - WallTime.epoch) - TimeSpan.hour + $0 }
    }

    struct Case: CustomTestStringConvertible {
        let testDescription: String
        let leads: [TimeSpan]
        var isStarting = false
        let correction: TimeSpan
    }

    private static let cases = [
        Case(testDescription: "nobody tells the time", leads: [], correction: 0),
        Case(testDescription: "all agree", leads: [0, 0], correction: 0),
        Case(
            testDescription: "hours do no harm", leads: [5 * TimeSpan.hour, 6 * TimeSpan.hour],
            correction: 0),
        Case(
            testDescription: "two others agree on another day", leads: [3 * day, 3 * day],
            correction: 3 * day),
        Case(
            testDescription: "both others are behind", leads: [-3 * day, -3 * day],
            correction: -3 * day),
        Case(testDescription: "one of two others is wrong", leads: [3 * day, 0], correction: 0),
        Case(
            testDescription: "one against one: the own one stays", leads: [3 * day], correction: 0),
        Case(
            testDescription: "who starts does not count its own", leads: [3 * day],
            isStarting: true, correction: 3 * day),
        Case(
            testDescription: "two of four others are wrong", leads: [0, 0, 3 * day, 3 * day],
            correction: 0),
    ]

    @Test(arguments: cases)
    func `the clock in the middle is right`(_ example: Case) {
        var clock = makeClock()
        let isNews = clock.settle(others(example.leads), isStarting: example.isStarting)
        #expect(clock.correction == example.correction)
        #expect(isNews == (example.correction != 0))
        let read = clock.read(moment(after: TimeSpan.second), isAlone: false)
        #expect(read.wall == moment(wall: example.correction, after: TimeSpan.second).wall)
    }

    @Test func `seconds that an answer was under way change nothing`() {
        var clock = makeClock()
        #expect(clock.settle(others([3 * Self.day, 3 * Self.day]), isStarting: false) == true)
        let late = 3 * Self.day - 2 * TimeSpan.second
        #expect(clock.settle(others([late, late]), isStarting: false) == false)
        #expect(clock.correction == 3 * Self.day)
    }

    @Test(arguments: [-3 * day, 3 * day])
    func `a clock that jumps by days goes on as before until others tell the time`(
        by jump: TimeSpan
    ) {
        var clock = makeClock()
        let later = clock.read(moment(wall: jump, after: TimeSpan.second), isAlone: false)
        #expect(later == moment(after: TimeSpan.second))
        // The others say that the jump was right.
        #expect(clock.settle(others([jump, jump]), isStarting: false) == true)
        #expect(clock.correction == 0)
    }

    @Test func `a node that is alone follows its clock wherever it goes`() {
        var clock = makeClock()
        for jump in [3 * Self.day, 0] {
            let moment = moment(wall: jump, after: TimeSpan.second)
            #expect(clock.read(moment, isAlone: true) == moment)
        }
    }

    @Test func `stamps from the ends of the range do not trap`() {
        var clock = makeClock()
        _ = clock.settle([.min, .max, .min], isStarting: false)
        _ = clock.read(Moment(wall: WallTime(.max), monotonic: .min), isAlone: false)
        _ = clock.settle([.max], isStarting: true)
    }

    /// Defect: its own answers counted as those of another node, and it ignored its own clock.
    @Test func `a node that knows only its own clock is alone`() {
        let cluster = TestCluster()
        let node = cluster.start("d1", seeds: ["d1"])
        cluster.wait(TimeSpan.minute)
        node.now.wall += 3 * Self.day
        _ = node.register("h1")
        #expect(node.held("h1")?.version == node.now.version)
    }
}
