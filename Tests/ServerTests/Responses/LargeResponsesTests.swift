import DiscoveryProtocolKit
import DiscoveryWire
import Dispatch
import Synchronization
import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryHTTP
@testable import DiscoveryServer

/// Nothing is written before a test calls `written`, so all jobs wait until then.
@Suite(.timeLimit(.minutes(5))) final class LargeResponsesTests {
    private final class Sent: Sendable {
        let tickets = Mutex<[UInt64]>([])
    }

    private struct NumberedEncoder: ResponseEncoder {
        let number: Int

        func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
            StatusEncoder().encode(outcome, into: &body)
        }
    }

    private let sent = Sent()
    private let gate = DispatchSemaphore(value: 0)
    private let large: LargeResponses
    private let instance: Instance
    /// How many requests were taken. Each has its position as its ticket.
    private var takenCount: UInt64 = 0

    init() throws {
        let name = Array("a".utf8)
        let key = try #require(InstanceKey(env: name, appid: name, zone: name, hostname: name))
        let content = try #require(
            InstanceContent(region: [], version: [], addrs: [], metadata: []))
        instance = Instance(
            key: key, content: content, status: .up, registered: 1, upSince: 1, version: 1)
        let queue = DispatchQueue(label: "writing")
        large = LargeResponses(memory: MemoryBudget(bytesMax: 32_000_000), target: queue) {
            [sent] _, ticket in
            sent.tickets.withLock { $0.append(ticket.rawValue) }
        }
        queue.async { [gate] in gate.wait() }
    }

    private func fetch(byteCount: Int) -> Outcome {
        .apps([
            AppView(
                app: AppKey(packed: [0, 0]), latest: 1, zones: [], env: nil, schedule: nil,
                filter: nil, statuses: 1, made: Instant(0), byteCount: byteCount)
        ])
    }

    /// Returns whether the request is taken.
    private func ask(_ outcome: Outcome, _ encoder: AnyEncoder = bilibili(.plain), from: UInt8 = 2)
        -> Bool
    {
        do {
            try large.add(
                outcome, with: encoder, for: Ticket(rawValue: takenCount), from: .local(from),
                percentMax: 25)
        } catch {
            return false
        }
        takenCount += 1
        return true
    }

    /// Returns the tickets in the order in which they are answered.
    private func written() -> [UInt64] {
        gate.signal()
        var tickets: [UInt64] = []
        let isDone = eventually(within: 120) {
            tickets = sent.tickets.withLock { $0 }
            return tickets.count == Int(takenCount)
        }
        #expect(isDone)
        return tickets
    }

    /// Defect: each question kept a copy of the registry alive until it was answered.
    @Test func `a client with too many questions about much is refused, but no renewal`() {
        for _ in 0..<40 { _ = ask(fetch(byteCount: 100_000)) }
        #expect(takenCount == 20, "a sixteenth of the memory")
        // Defect: many small answers were refused, too.
        for _ in 0..<600 { #expect(ask(fetch(byteCount: 100))) }
        #expect(ask(.renewed(instance, renewed: 1)))
        #expect(written().count == 621)
        #expect(ask(fetch(byteCount: 100_000)))
    }

    @Test func `a second address is not refused, and does not wait for all of the first`() {
        for _ in 0..<40 { _ = ask(fetch(byteCount: 100_000)) }
        for _ in 0..<2 { #expect(ask(fetch(byteCount: 100_000), from: 1)) }
        #expect(Set(written().prefix(4)) == [0, 1, 20, 21])
    }

    @Test func `queries for all instances cannot pile up`() {
        let all = Outcome.everything(RegistryView(rows: []))
        for number in 0..<1_000 { _ = ask(all, AnyEncoder(NumberedEncoder(number: number))) }
        #expect(takenCount == 256)
        // Requests for the same bytes need only one place.
        for _ in 0..<1_000 { _ = ask(all, from: 1) }
        #expect(written().count == 1_256)
    }

    @Test func `queries for a catalog cannot pile up, whatever its size`() {
        var zone = ZoneGroup(name: [])
        zone.insert(instance, slot: Slot(0))
        let app = CatalogView.App(key: instance.key.app, zones: [zone])
        let view = CatalogView(
            [.init(Array(repeating: app, count: 20_000))], env: [], number: 1, latest: 1,
            attachment: nil)
        for number in 0..<3_000 {
            _ = ask(.catalog(view), AnyEncoder(NumberedEncoder(number: number)))
        }
        #expect(written().count == LargeResponses.catalogJobsMax / 2)
    }

    /// Defect: updates and `fetch/all` in turn filled a gigabyte in 15 s.
    @Test func `an old copy of the registry is freed while jobs still wait`() {
        weak var oldest: RegistryView?
        for number in 0..<2 {
            let copy = RegistryView(rows: [], number: number)
            if number == 0 { oldest = copy }
            #expect(ask(.everything(copy)))
        }
        #expect(eventually(within: 120) { oldest == nil })
        #expect(written().count == 2)
    }

    @Test func `renewals of ever new versions cannot pile up`() throws {
        let address = [UInt8](repeating: 0x61, count: 49_000)
        let content = try #require(
            InstanceContent(region: [], version: [], addrs: [address], metadata: []))
        for version: Int64 in 1...100 {
            let next = Instance(
                key: instance.key, content: content, status: .up, registered: 1, upSince: 1,
                version: RecordVersion(version))
            _ = ask(.renewed(next, renewed: 1))
        }
        // Forty wait, in a sixteenth of the memory.
        #expect(written().count == 40)
    }

    @Test func `lists of drains cannot pile up`() {
        let drain = OperatorRule.drain(length: 1, reason: [], author: [])
        let entry = DrainEntry(key: instance.key, drain: drain, begin: 1, end: 2, status: nil)
        for _ in 0..<40 { _ = ask(.drains(Array(repeating: entry, count: 250))) }
        #expect(written().count == 20)
    }
}
