import DiscoveryHTTP
import DiscoveryPlatform
import Testing

@testable import DiscoveryServer

/// The sharing of the resolver's threads, and the lifetime of its results. No test resolves a name.
@Suite final class LookupQueueTests {
    private var queue = LookupQueue<String>()

    @discardableResult private func add(_ names: [String], of party: UInt8) -> [LookupTicket] {
        names.map { queue.add("\($0)/\(party)", for: $0, of: .checks(.at(Int(party)))) }
    }

    private func start() -> [String] { Array(AnyIterator { self.queue.next() }) }

    @discardableResult private func finish(_ name: String, fails: Bool = false) -> [String] {
        queue.finish(name, hasFailed: fails)
    }

    private func cancel(_ ticket: LookupTicket) -> Bool { queue.cancel(ticket) }

    @Test func `a party has two threads, and holds up no other`() {
        add((0..<100).map { "a\($0)" }, of: 1)
        #expect(start() == ["a0", "a1"])
        add(["b", "a99"], of: 2)
        #expect(start() == ["b", "a99"])
        #expect(finish("a99") == ["a99/1", "a99/2"])
        #expect(start() == [])
    }

    @Test func `an app holds up no other behind its address`() {
        for index in 0..<50 {
            _ = queue.add("", for: "c\(index)", of: .checks(.at(1)))
            _ = queue.add("", for: "r\(index)", of: .redirects(.at(1)))
        }
        #expect(start().count == 4)
        _ = queue.add("", for: "neighbour", of: .checks(.at(1, app: 1)))
        #expect(start() == ["neighbour"])
    }

    @Test func `the apps of one address leave threads to another`() {
        for app in 0..<50 { _ = queue.add("", for: "a\(app)", of: .checks(.at(1, app: app))) }
        #expect(start().count == 5)
        for app in 0..<50 { _ = queue.add("", for: "b\(app)", of: .checks(.at(2, app: app))) }
        #expect(start() == ["b0", "b1", "b2"])
        add(["c"], of: 3)
        finish("a0")
        #expect(start() == ["c"])
    }

    @Test func `parties take turns when all threads are busy`() {
        for party: UInt8 in 0..<10 { add(["\(party)a", "\(party)b"], of: party) }
        #expect(start() == (0..<8).map { "\($0)a" })
        for (done, next) in [("0a", "8a"), ("1a", "9a"), ("2a", "0b")] {
            finish(done)
            #expect(start() == [next])
        }
    }

    @Test func `a name without waiters is dropped, and a running one keeps its thread`() {
        let tickets = add(["a", "b", "c", "d", "d"], of: 1)
        #expect(start() == ["a", "b"])
        #expect([0, 2, 3].map { cancel(tickets[$0]) } == [true, true, true])
        #expect(start() == [])
        #expect(finish("a") == [] && finish("b") == ["b/1"])
        #expect(start() == ["d"] && finish("d") == ["d/1"])
        #expect(!cancel(tickets[1]))
    }

    @Test func `names that have failed come last, and get half of the threads`() {
        for name in (0..<7).map({ "x\($0)" }) {
            add([name], of: 0)
            #expect(start() == [name])
            finish(name, fails: true)
        }
        add(["x0", "x1", "good"], of: 0)
        #expect(start() == ["good", "x0"])
        finish("good")
        #expect(start() == [])
        for party: UInt8 in 2..<7 { add(["x\(party)"], of: party) }
        #expect(start() == ["x2", "x3", "x4"])
        finish("x2")
        add(["x2"], of: 0)
        #expect(start() == ["x2", "x5"])
    }

    @Test func `addresses outlast a failing resolver by an hour`() throws {
        let (address, hour) = (try #require(IPAddress("10.0.0.1")), UInt64(3_600_000_000_000))
        var record = HostAddresses.Record()
        record.take(.success([address]), at: 0)
        record.take(.failure(.timedOut), at: hour - 1)
        #expect(record.addresses(at: hour - 1) == [address] && record.addresses(at: hour) == [])
        record.take(.success([address]), at: hour)
        #expect(record.addresses(at: hour) == [address])
    }
}
