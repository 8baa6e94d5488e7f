import DiscoveryWire
import Dispatch
import Synchronization
import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryHTTP
@testable import DiscoveryServer

/// Nothing is written before a test calls `written`, so all jobs wait until then.
@Suite(.timeLimit(.minutes(5))) final class LargeAnswersTests {
    private final class Sent: ReplySink {
        let tickets = Mutex<[UInt64]>([])

        func send(_ reply: Turn.Reply) { tickets.withLock { $0.append(reply.ticket.rawValue) } }
        func refuse(_ overload: Overload) {}
    }

    private let sent = Sent()
    private let gate = DispatchSemaphore(value: 0)
    private let large: LargeAnswers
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
        large = LargeAnswers(
            bodies: AnswerBodies(memory: MemoryBudget(bytesMax: 32_000_000)), loops: sent,
            target: queue)
        queue.async { [gate] in gate.wait() }
    }

    private func fetch(byteCount: Int) -> Answer {
        .fetched(
            AppView(
                app: AppKey(packed: [0, 0]), latest: 1, zones: [], env: nil, schedule: nil,
                filter: nil, statuses: 1, made: 0, byteCount: byteCount))
    }

    /// Returns whether the request is taken.
    private func ask(_ answer: Answer, _ shape: InstancesShape = .byZone, from: UInt8 = 2) -> Bool {
        let job = LargeAnswer(ticket: Ticket(rawValue: takenCount), answer: answer, shape: shape)
        do { try large.send(job, to: .local(from), percentMax: 25) } catch { return false }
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

    @Test func `queries of Prometheus cannot pile up`() {
        let all = Answer.fetchedAll(RegistryView(rows: []))
        for number in 0..<1_000 {
            var query = TargetQuery()
            query.env = Array("\(number)".utf8)
            _ = ask(all, .targets(query))
        }
        #expect(takenCount == 256)
        // Requests for the same bytes need only one place.
        for _ in 0..<1_000 { _ = ask(all, from: 1) }
        #expect(written().count == 1_256)
    }

    /// Defect: `set` and `fetch/all` in turn filled a gigabyte in 15 s.
    @Test func `an old copy of the registry is freed while jobs still wait`() {
        weak var oldest: RegistryView?
        for number in 0..<2 {
            let copy = RegistryView(rows: [], number: number)
            if number == 0 { oldest = copy }
            #expect(ask(.fetchedAll(copy)))
        }
        #expect(eventually(within: 120) { oldest == nil })
        #expect(written().count == 2)
    }

    @Test func `renewals of ever new versions cannot pile up, and none is refused`() throws {
        let address = [UInt8](repeating: 0x61, count: 49_000)
        let content = try #require(
            InstanceContent(region: [], version: [], addrs: [address], metadata: []))
        for version: Int64 in 1...100 {
            let next = Instance(
                key: instance.key, content: content, status: .up, registered: 1, upSince: 1,
                version: version)
            #expect(ask(.renewed(next, renewed: 1)))
        }
        // Forty wait, in a sixteenth of the memory. The others were answered at once.
        #expect(written().first == 40)
    }

    @Test func `lists of drains cannot pile up`() {
        let drain = Drain(length: 1, reason: [], author: [])
        let entry = DrainEntry(key: instance.key, drain: drain, begin: 1, end: 2, status: nil)
        for _ in 0..<40 { _ = ask(.drains(Array(repeating: entry, count: 250))) }
        #expect(written().count == 20)
    }
}
