import DiscoveryFilter
import DiscoveryHTTP
import DiscoveryProtocolKit
import DiscoveryWire
import Dispatch
import Synchronization
import TestSupport
import Testing

@testable import DiscoveryConsul
@testable import DiscoveryCore
@testable import DiscoveryEureka
@testable import DiscoveryServer

/// What reads of everything cost, counted in encodings and bytes.
@Suite(.timeLimit(.minutes(5))) struct ListCostTests {
    /// A list whose making waits for the test.
    private struct HeldList: MaterializedList, ResponseEncoder {
        final class Gate: ListForm {
            let byteCount = 0
            let entered = DispatchSemaphore(value: 0)
            let opened = DispatchSemaphore(value: 0)

            static func == (one: Gate, other: Gate) -> Bool { one === other }
            func hash(into hasher: inout Hasher) {}
        }

        let gate: Gate
        var byteCount: Int { 0 }

        init(_ gate: Gate) { self.gate = gate }

        func apply(_ diff: CatalogDiff, leadingTo view: CatalogView, in memory: ListMemory) {
            gate.entered.signal()
            gate.opened.wait()
        }

        func encode(_ outcome: Outcome, into body: inout ResponseBody) throws(MemoryShortage)
            -> ResponseHead
        {
            let head = ResponseHead(status: 200, contentType: ResponseHead.text)
            guard case .catalog(let view) = outcome else { return head }
            return try body.respond(from: Self.self, gate, of: view) { _, _ in head }
        }
    }

    private final class Sent: Sendable {
        let responses = Mutex<[Response?]>([])
        let tickets = Mutex<[UInt64]>([])

        func wait(for count: Int) -> [Response?] {
            #expect(eventually(within: 120) { responses.withLock { $0.count >= count } })
            return responses.withLock { $0 }
        }
    }

    private func sample(_ number: Int, value: Int = 0) -> Sample {
        Sample(
            appid: number < 600 ? "big" : "app\(number / 20)", hostname: "h\(number)",
            addrs: ["http://1.1.1.1:\(1_000 + number)", "grpc://1.1.1.1:90"],
            metadata: [("k", "\(value)")])
    }

    private func makeRig(_ count: Int, bytesMax: Int = .max) throws -> CatalogRig {
        let rig = CatalogRig(bytesMax: bytesMax)
        for number in 0..<count { try rig.register(sample(number)) }
        return rig
    }

    @Test func `a change costs one encoding, and the compression of one block`() throws {
        let rig = try makeRig(1_000)
        let readers = [
            rig.eureka(.all), rig.eureka(.all, .xml), rig.eureka(.delta), rig.consul(.state),
            rig.consul(.services), rig.prometheus(),
        ]
        for reader in readers { _ = try rig.read(reader, gzip: true) }
        for (value, number) in [(1, 300), (2, 900)] {
            try rig.register(sample(number, value: value))
            for reader in readers {
                let before = rig.lists.encodingCount
                let plain = try rig.read(reader).body
                #expect(rig.lists.encodingCount == before + 1, "\(reader.name)")
                #expect(plain.gzipCost <= EncodedList<Int>.blockBytesMax + 1_000)
                guard plain.count >= Response.gzipBytesMin else { continue }
                #expect(plain.gzipCost < plain.count / 2, "\(reader.name)")
                #expect(try Gunzip(rig.read(reader, gzip: true).body.bytes).bytes == plain.bytes)
            }
        }
    }

    @Test func `a change of a large app costs one encoding in each of its lists`() throws {
        let rig = try makeRig(600)
        let readers = try rig.readers(ofApp: "big")
        for reader in readers { _ = try rig.read(reader, gzip: true) }
        try rig.register(sample(300, value: 1))
        for reader in readers {
            let before = rig.lists.encodingCount
            let plain = try rig.read(reader).body
            #expect(rig.lists.encodingCount <= before + 1, "\(reader.name)")
            #expect(plain.gzipCost <= EncodedList<Int>.blockBytesMax + 1_000, "\(reader.name)")
            #expect(plain.text.contains(#""k":"1""#), "\(reader.name)")
        }
    }

    @Test func `a new filter encodes nothing, and keeps nothing`() throws {
        let rig = try makeRig(50)
        func read(host: Int) throws -> [String] {
            let (service, check) = (
                try Filter("Node.Node == h\(host)", for: Selectors.health),
                try Filter("Node == h\(host)", for: Selectors.check)
            )
            let readers = [
                rig.consul(.health, filter: service) { $0.name = "big" },
                rig.consul(.state, filter: check),
            ]
            defer { rig.node.dropViews() }
            return try readers.map { try rig.read($0).body.text }
        }
        _ = try read(host: 11)
        let before = (rig.lists.encodingCount, rig.memory.bytes)
        #expect(try read(host: 12).allSatisfy { $0.contains("h12") && !$0.contains("h11") })
        #expect((rig.lists.encodingCount, rig.memory.bytes) == before)
    }

    @Test func `the names of the services keep nothing for an instance`() throws {
        let sizes = try [100, 500].map { count in
            let rig = try makeRig(count)
            _ = try rig.read(rig.consul(.services))
            rig.node.dropViews()
            return rig.memory.bytes
        }
        #expect(sizes[0] == sizes[1])
    }

    @Test func `a fetch has the latest heartbeat, and a poll has it after a minute`() throws {
        let rig = try makeRig(600)
        let (poll, fetch) = (try rig.native(.polls), try rig.native(.fetch(.byZone)))
        func show(_ readers: CatalogRig.Reader..., renewal: WallTime) throws -> [Bool] {
            try rig.register(sample(599, value: Int(rig.now.monotonic.nanoseconds)))
            return try readers.map {
                try rig.read($0).body.text.contains(#""renew_timestamp":\#(renewal.nanoseconds)"#)
            }
        }
        _ = try show(poll, fetch, renewal: .epoch)
        let key = try sample(0).instance().key
        try rig.run { .renew(Renewal(key: $0.store(key.packed))) }
        let renewal = rig.now.wall
        #expect(try show(poll, fetch, renewal: renewal) == [false, true])
        rig.pass(AppView.ageMax)
        #expect(try show(poll, renewal: renewal) == [true])
    }

    @Test func `a large VIP is left to another queue`() throws {
        let rig = try makeRig(300)
        _ = try rig.read(rig.eureka(.vip("other", isSecure: false)))
        let reader = rig.eureka(.vip("big", isSecure: false))
        let response = try Responder.encode(
            rig.outcome(reader.scope), with: reader.encoder, gzip: false, in: rig.memory,
            changedBytesMax: 10_000)
        #expect(response == nil)
    }

    @Test func `a change that a list does not show keeps its index`() throws {
        let rig = try makeRig(3)
        let reader = rig.consul(.services)
        try rig.register(sample(0, value: 1))
        let first = try rig.read(reader).head.version
        rig.pass(TimeSpan.second)
        try rig.register(sample(1, value: 1))
        let second = try rig.read(reader).head.version
        #expect(first != nil && second?.index == first?.index && second?.latest != first?.latest)
    }

    @Test func `readers of single machines share one index`() throws {
        let rig = try makeRig(10)
        for number in 0..<10 {
            let text = try rig.read(rig.consul(.nodeChecks) { $0.name = "h\(number)" }).body.text
            #expect(text.contains("service:big:h\(number)"))
        }
        #expect(rig.lists.count == 1)
    }

    @Test func `readers that wait share one response, from the latest view`() throws {
        let (rig, sent, queue) = (try makeRig(20), Sent(), DispatchQueue(label: "writing"))
        let large = LargeResponses(memory: rig.memory, target: queue) { encoded, _ in
            sent.responses.withLock { $0.append(encoded?.response) }
        }
        let (reader, gate) = (rig.eureka(.all), DispatchSemaphore(value: 0))
        queue.async { gate.wait() }
        for value in 1...50 {
            try rig.register(sample(0, value: value))
            try large.add(
                rig.outcome(reader.scope), with: reader.encoder,
                for: Ticket(rawValue: UInt64(value)), from: .local(1), percentMax: 25)
        }
        gate.signal()
        let bodies = sent.wait(for: 50).map { $0?.body }
        #expect(bodies.allSatisfy { $0 === bodies[0] })
        #expect(bodies[0]?.text.contains(#""k":"50""#) == true)
        #expect(rig.lists.encodingCount == 20 + 2, "each instance, and the two ends of the app")
    }

    @Test func `a read that has little to do does not wait for one that has much`() throws {
        let (rig, sent, held) = (try makeRig(1_000), Sent(), HeldList(HeldList.Gate()))
        let large = LargeResponses(memory: rig.memory) { encoded, _ in
            sent.responses.withLock { $0.append(encoded?.response) }
        }
        let reader = rig.consul(.services)
        func ask(_ encoder: AnyEncoder) throws {
            try large.add(
                rig.outcome(reader.scope), with: encoder, for: Ticket(rawValue: 0),
                from: .local(1), percentMax: 25)
        }
        _ = try rig.read(reader)
        try ask(AnyEncoder(held))
        held.gate.entered.expectSignal()
        try rig.register(sample(0, value: 7))
        for encoder in [AnyEncoder(held), reader.encoder] { try ask(encoder) }
        #expect(sent.wait(for: 1).map { $0?.body.text.contains("k=7") } == [true])
        for _ in 0..<2 { held.gate.opened.signal() }
        #expect(sent.wait(for: 3).allSatisfy { $0?.head.code == .outcome(0) })
    }

    @Test func `a read that waited for its list does not wait for the next large one`() throws {
        let (rig, sent) = (try makeRig(1_000), Sent())
        let (first, second) = (HeldList(HeldList.Gate()), HeldList(HeldList.Gate()))
        let large = LargeResponses(memory: rig.memory) { encoded, _ in
            sent.responses.withLock { $0.append(encoded?.response) }
        }
        let reader = rig.consul(.services)
        func ask(_ encoder: AnyEncoder, gzip: Bool = false) throws {
            try large.add(
                rig.outcome(reader.scope), with: encoder, gzip: gzip, for: Ticket(rawValue: 0),
                from: .local(1), percentMax: 25)
        }
        _ = try rig.read(reader)
        try ask(AnyEncoder(first))
        first.gate.entered.expectSignal()
        try rig.register(sample(0, value: 7))
        try ask(AnyEncoder(second))
        try ask(AnyEncoder(first), gzip: true)
        // The response to this read shows that the quick lane has tried the two before it.
        try ask(reader.encoder)
        _ = sent.wait(for: 1)
        for _ in 0..<2 { first.gate.opened.signal() }
        #expect(sent.wait(for: 3).count == 3)
        second.gate.opened.signal()
        _ = sent.wait(for: 4)
    }

    @Test func `a reader that shares a job does not wait for the other's backlog`() throws {
        let (rig, order, quickLane) = (try makeRig(1_000), Sent(), DispatchSemaphore(value: 0))
        let large = LargeResponses(memory: rig.memory) { encoded, ticket in
            order.tickets.withLock { $0.append(ticket.rawValue) }
            order.responses.withLock { $0.append(encoded?.response) }
            if ticket.rawValue == 4 { quickLane.wait() }
        }
        let (reader, lists) = (rig.consul(.services), (0..<4).map { _ in HeldList(.init()) })
        func ask(_ encoder: AnyEncoder, ticket: Int, from source: SourceAddress) throws {
            try large.add(
                rig.outcome(reader.scope), with: encoder, for: Ticket(rawValue: UInt64(ticket)),
                from: source, percentMax: 100)
        }
        _ = try rig.read(reader)
        try ask(AnyEncoder(lists[0]), ticket: 0, from: .local(1))
        lists[0].gate.entered.expectSignal()
        for number in 1...3 { try ask(AnyEncoder(lists[number]), ticket: number, from: .local(1)) }
        // The response to this read shows that the three before it wait in the slow lane.
        try ask(reader.encoder, ticket: 4, from: .local(1))
        _ = order.wait(for: 1)
        try ask(AnyEncoder(lists[3]), ticket: 5, from: .local(2))
        for list in lists { list.gate.opened.signal() }
        _ = order.wait(for: 2)
        quickLane.signal()
        _ = order.wait(for: 6)
        #expect(order.tickets.withLock { $0.last } == 2)
    }

    @Test func `lists count as memory, and go when nobody reads them`() throws {
        let rig = try makeRig(100)
        let count = try rig.read(rig.eureka(.all)).body.count
        rig.node.dropViews()
        #expect(rig.memory.bytes > count && rig.memory.bytes < 2 * count)
        for _ in 0..<ListCache.idleSecondsMax { rig.sweep() }
        #expect(rig.lists.count == 1)
        rig.sweep()
        #expect(rig.lists.count == 0 && rig.memory.bytes == 0)
    }

    @Test func `ever new queries take half of the memory at most, and spare a large list`() throws {
        let rig = try makeRig(100, bytesMax: 1_000_000)
        _ = try rig.read(rig.eureka(.all))
        let long = String(repeating: "v", count: 20_000)
        for number in 0..<100 {
            _ = try rig.read(rig.consul(.services) { $0.nodeMeta = [["k\(number)", long]] })
        }
        rig.node.dropViews()
        #expect(rig.lists.count < 25 && (400_000...500_000).contains(rig.memory.bytes))
        let encoded = rig.lists.encodingCount
        _ = try rig.read(rig.eureka(.all))
        #expect(rig.lists.encodingCount == encoded)
    }

    @Test func `a list counts for instances only once the registry has let them go`() throws {
        let rig = try makeRig(100, bytesMax: 1_000_000)
        for number in 0..<30 { _ = try rig.read(rig.prometheus(zone: "z\(number)")) }
        rig.node.dropViews()
        rig.sweep()
        let shared = rig.memory.bytes
        #expect(rig.lists.count == 30)
        try rig.register(sample(1, value: 1))
        rig.sweep()
        #expect(rig.memory.bytes == shared + rig.node.retiredBytes, "once, for all lists")
        #expect(rig.node.retiredBytes > 0)
        for number in 0..<30 { _ = try rig.read(rig.prometheus(zone: "z\(number)")) }
        rig.node.dropViews()
        let before = rig.memory.bytes
        rig.sweep()
        #expect(rig.memory.bytes == before - rig.node.retiredBytes)
    }

    @Test func `a read with little time leaves a large list to the sweep`() throws {
        let rig = try makeRig(300, bytesMax: 10_000_000)
        _ = try rig.read(rig.eureka(.all))
        rig.memory.charge(8_000_000)
        let reader = rig.consul(.services, env: "empty")
        _ = try Responder.encode(
            rig.outcome(reader.scope), with: reader.encoder, gzip: false, in: rig.memory,
            changedBytesMax: 10_000)
        #expect(rig.lists.count == 1)
        rig.sweep()
        #expect(rig.lists.count == 0)
    }

    @Test(arguments: [false, true])
    func `one change of a quiet app is much work only for a delta that refills`(refills: Bool)
        throws
    {
        let rig = try makeRig(300)
        let reader = rig.eureka(.delta, refills: refills)
        rig.pass(RecentChanges.window + TimeSpan.second)
        // The leases end in the step of the first read, which is no change for the delta.
        for _ in 0..<2 { #expect(try rig.read(reader).body.count < 1_000) }
        try rig.register(sample(1, value: 1))
        #expect(rig.instances.count == 300)
        let response = try Responder.encode(
            rig.outcome(reader.scope), with: reader.encoder, gzip: false, in: rig.memory,
            changedBytesMax: 10_000)
        #expect((response == nil) == refills)
    }

    @Test func `the number of lists has a limit`() throws {
        let rig = try makeRig(1)
        for number in 0..<ListCache.listsMax + 3 {
            _ = try rig.read(rig.prometheus(zone: "z\(number)"))
        }
        #expect((ListCache.listsMax * 7 / 8...ListCache.listsMax).contains(rig.lists.count))
    }

    @Test func `lists go when memory is tight, and one that ran out of it is made anew`() throws {
        let rig = try makeRig(300, bytesMax: 10_000_000)
        let reader = rig.eureka(.all)
        _ = try rig.read(reader)
        try rig.register(sample(1, value: 1))
        rig.memory.charge(11_000_000)
        #expect(throws: MemoryShortage.self) { try rig.read(reader) }
        rig.memory.charge(-11_000_000)
        #expect(try rig.read(reader).body.bytes == rig.readFromNothing(reader).body.bytes)
        rig.memory.charge(8_000_000)
        rig.sweep()
        #expect(rig.lists.count == 0)
    }
}
