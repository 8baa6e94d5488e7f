import DiscoveryProtocolKit
import DiscoveryWire
import Dispatch
import Glibc
import Synchronization
import TestSupport
import Testing

@testable import DiscoveryCore
@testable import DiscoveryHTTP
@testable import DiscoveryServer

/// A list that waits for its encoding or its loop must not grow old, or removed instances
/// still get calls.
@Suite(.timeLimit(.minutes(5))) struct ListFreshnessTests {
    private final class Sent: Sendable {
        let bodies = Mutex<[UInt64: [UInt8]]>([:])
    }

    /// Writes the version of each list as one byte.
    private struct VersionEncoder: ResponseEncoder {
        func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
            let head = StatusEncoder().encode(.done(), into: &body)
            if case .apps(let views, _) = outcome { body.bytes = views.map { UInt8($0.latest) } }
            return head
        }
    }

    /// Writes the nice value of its thread as one byte.
    private struct NiceEncoder: ResponseEncoder {
        static var nice: UInt8 { UInt8(clamping: getpriority(.init(PRIO_PROCESS.rawValue), 0)) }

        func encode(_ outcome: Outcome, into body: inout ResponseBody) -> ResponseHead {
            let head = StatusEncoder().encode(.done(), into: &body)
            body.bytes = [Self.nice]
            return head
        }
    }

    private let instance: Instance

    init() throws {
        let name = Array("a".utf8)
        let key = try #require(InstanceKey(env: name, appid: name, zone: name, hostname: name))
        let content = try #require(
            InstanceContent(region: [], version: [], addrs: [], metadata: []))
        instance = Instance(
            key: key, content: content, status: .up, registered: 1, upSince: 1, version: 1)
    }

    private func view(
        _ version: Int64, list: UInt64 = 1, env: [UInt8]? = nil, byteCount: Int = 200_000,
        showing status: InstanceStatus = .up, delta: Delta? = nil
    ) -> AppView {
        var group = ZoneGroup(name: [])
        group.insert(instance, slot: Slot(0))
        return AppView(
            app: instance.key.app, latest: version,
            zones: [AppView.Zone(group, statuses: status.mask) { _ in .epoch }], env: env,
            schedule: nil, filter: nil, statuses: status.mask, made: Instant(0),
            byteCount: byteCount, cursor: Cursor(list: list, change: UInt64(version)), delta: delta)
    }

    /// The body for each outcome. With a `queue`, all requests arrive before the first is encoded.
    private func bodies(
        for outcomes: [Outcome], with encoder: AnyEncoder = AnyEncoder(VersionEncoder()),
        on queue: DispatchQueue? = DispatchQueue(label: "encoding")
    ) throws -> [[UInt8]] {
        let sent = Sent()
        let large = LargeResponses(memory: MemoryBudget(bytesMax: 32_000_000), target: queue) {
            encoded, ticket in
            sent.bodies.withLock { $0[ticket.rawValue] = encoded?.response.body.bytes ?? [] }
        }
        do {
            queue?.suspend()
            defer { queue?.resume() }
            for (number, outcome) in outcomes.enumerated() {
                try large.add(
                    outcome, with: encoder, for: Ticket(rawValue: UInt64(number)), from: .local(2),
                    percentMax: 25)
            }
        }
        try #require(
            eventually(within: 120) { sent.bodies.withLock { $0.count } == outcomes.count })
        return sent.bodies.withLock { $0 }.sorted { $0.key < $1.key }.map(\.value)
    }

    /// The waiting room has space for ten of these lists.
    @Test func `requests for many versions of a list share one job on the latest`() throws {
        let sent = try bodies(for: (1...100).map { .apps([view($0)]) })
        #expect(sent == Array(repeating: [100], count: 100))
    }

    @Test func `a request from a late loop takes no list back`() throws {
        let sent = try bodies(for: [
            .apps([view(5), view(1, list: 2)]), .apps([view(4), view(2, list: 2)]),
        ])
        #expect(sent == [[5, 2], [5, 2]])
    }

    @Test func `other filters and envs, deltas, and empty or much larger lists stay apart`() throws
    {
        let delta = Delta(base: .none, hasSchedule: false)
        let views = [
            view(1), view(2, list: 2), view(3, env: [1]), view(4, delta: delta),
            view(5, delta: delta), view(6, showing: .waiting), view(7, byteCount: 0),
            view(8, byteCount: 400_000),
        ]
        let sent = try bodies(for: views.map { .apps([$0]) })
        #expect(sent == [[1], [2], [3], [4], [5], [6], [7], [8]])
    }

    @Test func `an app that keeps changing for many addresses does not starve another`() throws {
        let (sent, queue) = (Sent(), DispatchQueue(label: "encoding"))
        let (hasEncoded, mayGoOn) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
        let large = LargeResponses(memory: MemoryBudget(bytesMax: 32_000_000), target: queue) {
            encoded, ticket in
            sent.bodies.withLock { $0[UInt64($0.count)] = encoded?.response.body.bytes ?? [] }
            guard ticket.rawValue == 1 else { return }
            hasEncoded.signal()
            mayGoOn.wait()
        }
        func ask(for view: AppView, from source: UInt8) throws {
            try large.add(
                .apps([view]), with: AnyEncoder(VersionEncoder()),
                for: Ticket(rawValue: UInt64(source)), from: .local(source), percentMax: 25)
        }
        do {
            queue.suspend()
            defer { queue.resume() }
            for source: UInt8 in 1...3 { try ask(for: view(1), from: source) }
            try ask(for: view(9, list: 2), from: 4)
        }
        hasEncoded.expectSignal()
        try ask(for: view(2), from: 5)
        mayGoOn.signal()
        try #require(eventually(within: 120) { sent.bodies.withLock { $0.count } == 5 })
        #expect(sent.bodies.withLock { [$0[3], $0[4]] } == [[9], [2]])
    }

    /// Sources 1 and 2 keep the line busy with one app each. Source 3, a proxy, follows both.
    @Test func `an address that has shared many jobs does not wait longer for its own`() throws {
        let (sent, queue) = (Sent(), DispatchQueue(label: "encoding"))
        let (hasEncoded, mayGoOn) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
        let large = LargeResponses(memory: MemoryBudget(bytesMax: 32_000_000), target: queue) {
            encoded, ticket in
            sent.bodies.withLock { $0[ticket.rawValue] = encoded?.response.body.bytes ?? [] }
            guard ticket.rawValue == 0 else { return }
            hasEncoded.signal()
            mayGoOn.wait()
        }
        func ask(for app: UInt8, from source: UInt8, ticket: UInt64) throws {
            try large.add(
                .apps([view(Int64(app), list: UInt64(app))]), with: AnyEncoder(VersionEncoder()),
                for: Ticket(rawValue: ticket), from: .local(source), percentMax: 25)
        }
        defer { for _ in 0..<2 { mayGoOn.signal() } }
        for app: UInt8 in 1...2 { try ask(for: app, from: app, ticket: 0) }
        for round in 0..<110 {
            hasEncoded.expectSignal()
            let app = try #require(sent.bodies.withLock { $0[0]?.first })
            try ask(for: app, from: app, ticket: 0)
            try ask(for: app, from: 3, ticket: 1)
            if round == 100 { try ask(for: 9, from: 3, ticket: 2) }
            mayGoOn.signal()
        }
        #expect(sent.bodies.withLock { $0[2] } == [9])
    }

    @Test func `operators, peers, heartbeats and small lists do not wait for a large list`() throws
    {
        let sent = Sent()
        let mayGoOn = DispatchSemaphore(value: 0)
        defer { mayGoOn.signal() }
        let large = LargeResponses(memory: MemoryBudget(bytesMax: 32_000_000)) { _, ticket in
            sent.bodies.withLock { $0[ticket.rawValue] = [] }
            if ticket.rawValue == 0 { mayGoOn.wait() }
        }
        let outcomes: [Outcome] = [
            .apps([view(1, byteCount: 2_000_000)]), .apps([view(1, list: 2, byteCount: 10_000)]),
            .drains([]), .exchanged(.same(isComplete: true)), .renewed(instance, renewed: 1),
        ]
        for (number, outcome) in outcomes.enumerated() {
            try large.add(
                outcome, with: AnyEncoder(VersionEncoder()), for: Ticket(rawValue: UInt64(number)),
                from: .local(2), percentMax: 25)
        }
        #expect(eventually(within: 120) { sent.bodies.withLock { $0.count } == outcomes.count })
    }

    private func encoded(_ outcome: Outcome, gzip: Bool = false) throws -> EncodedResponse {
        let encoder = AnyEncoder(VersionEncoder())
        let response = try Responder.encode(
            outcome, with: encoder, in: MemoryBudget(bytesMax: 32_000_000))
        return EncodedResponse(
            response, to: outcome, with: encoder, gzip: gzip, for: Ticket(rawValue: 0))
    }

    @Test func `a consumer whose response has not begun gets the newest list of its kind`() throws {
        let lists = WaitingLists(newest: { views, _ in views }, encode: { _, _ in })
        let responses =
            try [view(1), view(3), view(2), view(4, list: 2)].map { try encoded(.apps([$0])) }
            + [encoded(.apps([view(5)]), gzip: true)]
        let entries = responses.map { lists.join($0, at: Instant(0)) }
        let bodies = entries.map { lists.leave($0, at: Instant(0)).body.bytes }
        #expect(bodies == [[3], [3], [3], [4], [5]])
    }

    @Test func `a waiting list is refreshed once at a time, and never to an empty one`() throws {
        var present = view(1)
        var jobs: [Outcome] = []
        let lists = WaitingLists(
            newest: { _, _ in [present] }, encode: { outcome, _ in jobs.append(outcome) })
        var now = Instant(0)
        var entries = try (0..<5).map { _ in lists.join(try encoded(.apps([present])), at: now) }
        for next in [view(1), view(2, showing: .waiting), view(3), view(4)] {
            present = next
            now += WaitingLists.refreshInterval
            #expect(lists.leave(entries.removeFirst(), at: now).body.bytes == [1])
        }
        try #require(jobs.count == 1)
        lists.refreshed(try encoded(jobs[0]), at: now)
        #expect(lists.leave(entries[0], at: now).body.bytes == [3])
    }

    @Test(arguments: [1_000, 900_000])
    func `a later consumer's list replaces a waiting list of any size`(byteCount: Int) throws {
        let lists = WaitingLists(newest: { views, _ in views }, encode: { _, _ in })
        let entries = try [view(1), view(2, byteCount: byteCount)].map {
            lists.join(try encoded(.apps([$0])), at: Instant(0))
        }
        #expect(entries.map { lists.leave($0, at: Instant(0)).body.bytes } == [[2], [2]])
    }

    /// The body for the second of two consumers, if the first consumer has started a refresh.
    private func body(waitingFor waiting: [AppView], present: [AppView]) throws -> [UInt8] {
        var jobs: [Outcome] = []
        let lists = WaitingLists(
            newest: { _, _ in present }, encode: { outcome, _ in jobs.append(outcome) })
        let entries = try (0..<2).map { _ in
            lists.join(try encoded(.apps(waiting)), at: Instant(0))
        }
        let now = Instant(0) + WaitingLists.refreshInterval
        _ = lists.leave(entries[0], at: now)
        for job in jobs { lists.refreshed(try encoded(job), at: now) }
        return lists.leave(entries[1], at: now).body.bytes
    }

    @Test(arguments: [1_000, 900_000])
    func `a waiting list that has shrunk or grown is refreshed`(byteCount: Int) throws {
        #expect(try body(waitingFor: [view(1)], present: [view(2, byteCount: byteCount)]) == [2])
    }

    @Test func `a list that has become empty keeps no other list from being refreshed`() throws {
        let waiting = [view(1), view(1, list: 2), view(1, list: 3)]
        let present = [
            view(2, byteCount: 0), view(3, list: 2, showing: .waiting), view(4, list: 3),
        ]
        #expect(try body(waitingFor: waiting, present: present) == [1, 1, 4])
    }

    /// At a nice value of 10, a thread gets a tenth of the time of a busy neighbour.
    @Test func `lists and catalogs keep their share of a busy core`() throws {
        let catalog = CatalogView([], env: [], number: 1, latest: 1, attachment: nil)
        let sent = try bodies(
            for: [.apps([view(1)]), .catalog(catalog)], with: AnyEncoder(NiceEncoder()), on: nil)
        let highest = try #require(sent.joined().max())
        #expect(highest <= max(2, NiceEncoder.nice))
    }
}
